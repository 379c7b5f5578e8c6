using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Import;

/// <summary>What an import did.</summary>
/// <param name="Written">Records written, each acknowledged by the cluster.</param>
/// <param name="Retries">Puts that were sent again.</param>
/// <param name="BadLineCount">Lines that were not written: they could not become a key, or are too large for the cluster.</param>
/// <param name="FirstBadLines">The first of them.</param>
/// <param name="Elapsed">How long it took.</param>
internal sealed record ImportSummary(long Written, long Retries, long BadLineCount, IReadOnlyList<BadLine> FirstBadLines, TimeSpan Elapsed)
{
    /// <summary>The summary as a JSON document.</summary>
    public string ToJson() => JsonReport.Write(json =>
    {
        JsonReport.Number(json, "written", Written);
        JsonReport.Number(json, "retries", Retries);
        JsonReport.Number(json, "bad_lines", BadLineCount);
        json.WriteNumber("seconds", Math.Round(Elapsed.TotalSeconds, 3));
        json.WriteStartArray("first_bad_lines");
        foreach (var bad in FirstBadLines)
        {
            json.WriteStartObject();
            JsonReport.Number(json, "line", bad.LineNumber);
            json.WriteString("problem", bad.Problem);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });
}
