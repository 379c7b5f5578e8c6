using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Import;

/// <summary>The result of an import.</summary>
/// <param name="Written">The records that the cluster acknowledged.</param>
/// <param name="Retries">The puts that were retried.</param>
/// <param name="Replaced">The records that had the key of an earlier record.</param>
/// <param name="BadLineCount">The records that were invalid, or too large for the cluster.</param>
/// <param name="FirstBadLines">The first of those.</param>
/// <param name="Warnings">The first warning of each kind.</param>
/// <param name="Elapsed">The duration.</param>
internal sealed record ImportSummary(
    long Written,
    long Retries,
    long Replaced,
    long BadLineCount,
    IReadOnlyList<BadLine> FirstBadLines,
    IReadOnlyList<string> Warnings,
    TimeSpan Elapsed)
{
    /// <summary>The summary as a JSON document.</summary>
    public string ToJson() => JsonReport.Write(json =>
    {
        JsonReport.Number(json, "written", Written);
        JsonReport.Number(json, "retries", Retries);
        JsonReport.Number(json, "replaced", Replaced);
        JsonReport.Strings(json, "warnings", Warnings);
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
