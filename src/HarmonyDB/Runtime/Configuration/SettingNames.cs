using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration;

/// <summary>Finds settings that do not exist: a misspelt name must not silently mean the default (A2).</summary>
internal static class SettingNames
{
    private const string Section = "harmony";

    // Suggestions cost time, and a file with more unknown names than this is not a HarmonyDB configuration.
    private const int MaxReported = 50;
    private const int MaxComparedLength = 64;

    private static readonly string[] OwnSections = ["akka", "harmony-dispatchers", "harmony-mailbox"];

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

    /// <summary>
    /// Checks the keys outside <c>harmony</c> and <c>akka</c> in a configuration that is for a node alone. One that
    /// looks like a misplaced setting is a problem; any other gets a warning.
    /// </summary>
    /// <param name="config">The configuration.</param>
    /// <param name="substitutedPaths">Paths that substitutions read: these keys are variables, and in use.</param>
    /// <param name="problems">Receives the problems.</param>
    /// <param name="warn">Receives the warnings.</param>
    public static void CheckOutside(
        Config config, IReadOnlySet<string> substitutedPaths, List<string> problems, Action<string> warn)
    {
        string[] settings = [.. Leaves(Section, HarmonyConfig.Reference.GetValue(Section), _ => false)];
        IEnumerable<KeyValuePair<string, HoconValue>> sections =
            config.Root.GetObject().Items.Where(item => item.Key != Section && !substitutedPaths.Contains(item.Key));
        foreach ((string key, HoconValue value) in sections.Take(MaxReported))
        {
            // What dispatchers and mailboxes contain is Akka.NET's; a missing brace can put harmony inside akka.
            bool isOwn = OwnSections.Contains(key);
            string[] unused = [.. Leaves(key, value, substitutedPaths.Contains).Take(100 * MaxReported)];
            (string Given, string Meant)[] misplaced =
            [
                .. from leaf in unused
                   let meant = Array.Find(settings, s => leaf.EndsWith($".{s}", StringComparison.Ordinal))
                       ?? (isOwn ? null : MeantSetting(leaf, settings))
                   where meant is not null
                   select (leaf, meant),
            ];
            if (misplaced.Length > 0)
            {
                problems.Add(
                    $"{CommonPrefix(misplaced.Select(m => m.Given))} is outside the section {Section} and would be "
                    + $"ignored; did you mean {CommonPrefix(misplaced.Select(m => m.Meant))}?");
            }
            else if (unused.Length > 0 && !isOwn)
            {
                warn($"{CommonPrefix(unused)} is outside the sections {Section} and akka; HarmonyDB does not read it.");
            }
        }
    }

    private static IEnumerable<string> Leaves(string path, HoconValue value, Func<string, bool> isSkipped)
    {
        // Far longer than any setting; without the bound, paths could take the square of the file's size.
        if (path.Length > 4 * MaxComparedLength)
        {
            return [path[..MaxComparedLength]];
        }

        return isSkipped(path) ? []
            : value.IsObject() ? value.GetObject().Items.SelectMany(i => Leaves($"{path}.{i.Key}", i.Value, isSkipped))
            : [path];
    }

    private static string? MeantSetting(string leaf, string[] settings)
    {
        string[] keys = leaf.Split('.', 2);
        string first = keys[0].ToLowerInvariant();
        if (keys.Length == 2 && (Distance(Section, first) <= 2
            || (first.Contains(Section, StringComparison.Ordinal) && settings.Contains($"{Section}.{keys[1]}"))))
        {
            return $"{Section}.{keys[1]}";
        }

        string suffix = $".{leaf}";
        return Array.FindLast(settings, setting => setting.EndsWith(suffix, StringComparison.Ordinal));
    }

    private static string CommonPrefix(IEnumerable<string> paths) => string.Join('.', paths
        .Select(path => path.Split('.'))
        .Aggregate((common, next) => common[..common.AsSpan().CommonPrefixLength(next)]));

    private static void Check(string path, HoconValue given, HoconValue known, List<string> problems)
    {
        Dictionary<string, HoconValue> names = known.GetObject().Items;
        foreach ((string key, HoconValue value) in given.GetObject().Items.TakeWhile(_ => problems.Count < MaxReported))
        {
            if (!names.TryGetValue(key, out HoconValue? reference))
            {
                problems.Add($"{path}.{key} is not a setting. {Suggestion(path, key, names.Keys)}");
            }
            else if (reference.IsObject() && $"{path}.{key}" != DatabaseSetup.Databases)
            {
                // A named database is checked when it is opened.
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
            : $"{path} has {string.Join(", ", names.Order(StringComparer.Ordinal))}; "
                + $"hocon/reference.conf explains them.";
    }

    private static bool IsPart(string a, string b) =>
        a.Contains(b, StringComparison.Ordinal) || b.Contains(a, StringComparison.Ordinal);

    // Levenshtein distance with one row; setting names are short.
    private static int Distance(string a, string b)
    {
        b = b[..Math.Min(b.Length, MaxComparedLength)];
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
