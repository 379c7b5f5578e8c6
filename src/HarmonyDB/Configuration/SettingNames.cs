using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration;

/// <summary>Finds settings that do not exist: a misspelt name must not silently mean the default (A2).</summary>
internal static class SettingNames
{
    private const string Section = "harmony";

    /// <summary>Adds a problem for each setting under <c>harmony</c> that the reference does not have.</summary>
    public static void Check(Config config, List<string> problems)
    {
        if (!config.HasPath(Section))
        {
            return;
        }

        if (config.GetValue(Section) is not { } given || !given.IsObject())
        {
            problems.Add($"{Section} is a section, not a value.");
            return;
        }

        Check(Section, given, HarmonyConfig.Reference.GetValue(Section)!, problems);
    }

    private static void Check(string path, HoconValue given, HoconValue known, List<string> problems)
    {
        Dictionary<string, HoconValue> names = known.GetObject().Items;
        foreach ((string key, HoconValue value) in given.GetObject().Items)
        {
            if (!names.TryGetValue(key, out HoconValue? reference))
            {
                problems.Add($"{path}.{key} is not a setting. {Suggestion(path, key, names.Keys)}");
            }
            else if (reference.IsObject())
            {
                if (value.IsObject())
                {
                    Check($"{path}.{key}", value, reference, problems);
                }
                else
                {
                    problems.Add($"{path}.{key} is a section, not a value.");
                }
            }
        }
    }

    private static string Suggestion(string path, string key, IReadOnlyCollection<string> names)
    {
        string nearest = names.MinBy(name => (!IsPart(key, name), Distance(name, key), name))!;
        return IsPart(key, nearest) || Distance(nearest, key) <= key.Length / 2
            ? $"The nearest one is {path}.{nearest}; hocon/reference.conf lists all."
            : $"{path} has {string.Join(", ", names.Order(StringComparer.Ordinal))}; hocon/reference.conf explains them.";
    }

    private static bool IsPart(string a, string b) => a.Contains(b, StringComparison.Ordinal) || b.Contains(a, StringComparison.Ordinal);

    // Levenshtein distance with one row; setting names are short.
    private static int Distance(string a, string b)
    {
        int[] row = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                int substituted = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(substituted, Math.Min(row[j], row[j - 1]) + 1);
            }
        }

        return row[b.Length];
    }
}
