namespace HarmonyDB.Compatibility;

/// <summary>A row whose result in a release is not today's.</summary>
/// <param name="Run">The last release, as in "0.10.0"; or "0.3.0 data" if today's code ran on that data.</param>
internal sealed record Difference(string Row, string Run, string Before, string Today)
{
    /// <summary>Reads the list of corrected results. Each of its paragraphs begins with the reason.</summary>
    /// <exception cref="FormatException">An entry is incomplete, or has no reason.</exception>
    public static IEnumerable<Difference> ReadList(string file)
    {
        bool hasReason = false;
        foreach (string line in File.ReadLines(file))
        {
            if (line is "" or ['#', ..])
            {
                hasReason = line != "";
                continue;
            }

            if (!hasReason || line.Split(" | ") is not [var row, var runs, var before, var today])
            {
                throw new FormatException($"Write '# reason', and then 'row | runs | before | today': {line}");
            }

            foreach (string run in runs.Split(", "))
            {
                yield return new Difference(row, run, before, today);
            }
        }
    }

    public override string ToString() => $"{Row} | {Run} | {Before} | {Today}";
}
