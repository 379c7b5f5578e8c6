using System.Text.RegularExpressions;

namespace HarmonyDB.Site;

/// <summary>
/// Copies a page and everything that it links to. Source files and directories become pages too, so that links that
/// are written for the repository also work on the site.
/// </summary>
internal sealed partial class Pages(string root, string output)
{
    private readonly HashSet<string> _added = [];

    /// <summary>Adds a file or directory of the repository, and returns the path of its copy.</summary>
    public string Add(string source)
    {
        string readme = Path.Combine(source, "README.md");
        source = File.Exists(readme) ? readme : Path.TrimEndingDirectorySeparator(source);
        string name = Relative(root, source);
        string kind = Path.GetExtension(source).TrimStart('.');
        bool isImage = kind is "png" or "svg";

        // docfx skips hidden directories, such as .github.
        string copy = Path.Combine(output, name.TrimStart('.') + (isImage || kind == "md" ? "" : ".md"));

        // docfx reports the link to a missing file, with its page and line.
        if (!Path.Exists(source) || !_added.Add(name))
        {
            return copy;
        }

        Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
        if (isImage)
        {
            File.Copy(source, copy);
            return copy;
        }

        string text = Directory.Exists(source) ? $"# {name}\n\nIn the repository, this has:\n\n{Listing(source)}"
            : kind == "md" ? File.ReadAllText(source)
            : $"# {name}\n\n````{(kind is "" or "conf" ? "text" : kind)}\n{File.ReadAllText(source)}\n````\n";
        File.WriteAllText(copy, CodeOrLink().Replace(text, match => match.Groups["path"].Success
            ? Relative(Path.GetDirectoryName(copy)!, Add(Path.GetFullPath(match.Value, Path.GetDirectoryName(source)!)))
            : match.Value));
        return copy;
    }

    // Without links, which would publish untracked files too.
    private static string Listing(string directory) => string.Concat(
        from name in Directory.GetFileSystemEntries(directory).Select(entry => Path.GetFileName(entry)).Order()
        where name is not ("bin" or "obj" or ['.', ..])
        select $"- `{name}`\n");

    private static string Relative(string directory, string path) =>
        Path.GetRelativePath(directory, path).Replace('\\', '/');

    [GeneratedRegex(@"(?ms)^(?<fence>```+).*?^\k<fence>|(?<=\]\()(?<path>[\w./-]+)(?=[#)])")]
    private static partial Regex CodeOrLink();
}
