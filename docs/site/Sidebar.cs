using System.Text.RegularExpressions;

namespace HarmonyDB.Site;

/// <summary>Derives the sidebar from the sections of docs/README.md and the titles of the pages they link to.</summary>
internal static partial class Sidebar
{
    /// <summary>The lines of docfx's toc.md. A page that several sections name is listed in the last of them.</summary>
    public static IEnumerable<string> Of(string root)
    {
        string docs = Path.Combine(root, "docs");
        var links =
            from section in File.ReadAllText(Path.Combine(docs, "README.md")).Split("\n## ").Skip(1)
            from link in Link().Matches(section)
            select (Section: section.Split('\n')[0], Text: link.Groups["text"].Value, Path: link.Groups["path"].Value);
        var listed = links.Reverse().DistinctBy(link => link.Path).ToList();

        yield return "# [Overview](README.md)";
        yield return "# [Contents](docs/README.md)";
        foreach (var section in links.GroupBy(link => link.Section))
        {
            yield return $"# {section.Key}";
            foreach (var (_, text, path) in section.Intersect(listed))
            {
                yield return Path.GetExtension(path) == ".md"
                    ? $"## [{File.ReadLines(Path.Combine(docs, path)).First().TrimStart('#', ' ')}](docs/{path})"
                    : $"## [{char.ToUpperInvariant(text[0])}{text[1..]}](docs/{path}.md)";
            }
        }
    }

    [GeneratedRegex(@"\[(?<text>[^\]]+)\]\((?<path>[\w./-]+)\)")]
    private static partial Regex Link();
}
