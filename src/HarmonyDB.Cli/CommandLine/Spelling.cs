namespace HarmonyDB.Cli.CommandLine;

/// <summary>Suggests the intended name for a mistyped one.</summary>
internal static class Spelling
{
    private const int LettersPerMistake = 3;

    /// <summary>The name that is closest to what was typed; null if none is close.</summary>
    public static string? Closest(string typed, IEnumerable<string> names) => names
        .Select(name => (Name: name, Mistakes: Mistakes(typed, name)))
        .Where(candidate =>
            candidate.Mistakes * LettersPerMistake <= candidate.Name.Length || IsLongerOrShorter(typed, candidate.Name))
        .OrderBy(candidate => candidate.Mistakes)
        .Select(candidate => candidate.Name)
        .FirstOrDefault();

    private static bool IsLongerOrShorter(string typed, string name) =>
        typed.StartsWith(name, StringComparison.Ordinal)
        || (typed.TrimStart('-').Length > 1 && name.StartsWith(typed, StringComparison.Ordinal));

    /// <summary>How many letters are too many, missing, wrong, or in each other's place.</summary>
    private static int Mistakes(string typed, string name)
    {
        var counts = new int[typed.Length + 1, name.Length + 1];
        for (var i = 0; i <= typed.Length; i++)
        {
            for (var j = 0; j <= name.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    counts[i, j] = i + j;
                    continue;
                }

                var wrong = counts[i - 1, j - 1] + (typed[i - 1] == name[j - 1] ? 0 : 1);
                counts[i, j] = Math.Min(wrong, 1 + Math.Min(counts[i - 1, j], counts[i, j - 1]));
                if (i > 1 && j > 1 && typed[i - 1] == name[j - 2] && typed[i - 2] == name[j - 1])
                {
                    counts[i, j] = Math.Min(counts[i, j], counts[i - 2, j - 2] + 1);
                }
            }
        }

        return counts[typed.Length, name.Length];
    }
}
