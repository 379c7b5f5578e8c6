using System.Text.RegularExpressions;
using Xunit;

namespace HarmonyDB.Tests;

/// <summary>The docs' links lead somewhere, and their examples are code that CI compiles.</summary>
public sealed partial class DocsTests
{
    private static readonly string Root = RepositoryTests.Root;
    private static readonly string[] Generated = [".git", "artifacts", "bin", "node_modules", "obj"];
    private static readonly string[] Shipped = ["deploy", "hocon", "src"];
    private static readonly string[] TextExtensions =
    [
        "", ".conf", ".cs", ".csproj", ".html", ".js", ".json", ".md", ".props", ".proto", ".py", ".service", ".sh",
        ".targets", ".tpl", ".txt", ".yaml", ".yml",
    ];

    [Fact]
    public void Links_OfEveryPage_LeadToAFileAndAHeading()
    {
        var links = (
            from page in Files("", "*.md")
            from link in Link().Matches(Prose(page))
            select (Page: page, Path: link.Groups["path"].Value, Anchor: link.Groups["anchor"].Value)).ToList();

        Assert.NotEmpty(links);
        Assert.All(links, link =>
        {
            string target = link.Path == "" ? link.Page : Path.Combine(Path.GetDirectoryName(link.Page)!, link.Path);
            Assert.True(Path.Exists(target), "There is no such file.");
            Assert.True(link.Anchor == "" || Anchors(target).Contains(link.Anchor), "There is no such heading.");
        });
    }

    // What users get may name a page in any form. Elsewhere, a name without docs/ can be a piece of a computed path.
    [Fact]
    public void Mentions_OfPagesInMessagesCommentsAndSettings_LeadToAPageAndAHeading()
    {
        var shipped = Shipped.SelectMany(directory => Files(directory, "*")).ToHashSet();
        var mentions = (
            from file in Files("", "*")
            where TextExtensions.Contains(Path.GetExtension(file))
            from mention in Mention().Matches(Read(file))
            where shipped.Contains(file) || mention.Value.Contains("docs/", StringComparison.Ordinal)
            select (File: file, Match: mention)).ToList();

        Assert.NotEmpty(mentions);
        Assert.All(mentions, mention =>
        {
            string? page = FindPage(mention.File, mention.Match.Groups["path"].Value);
            string anchor = mention.Match.Groups["anchor"].Value;
            Assert.True(
                page is not null && (anchor == "" || Anchors(page).Contains(anchor)),
                $"{mention.File} names {mention.Match.Value}, which does not exist.");
        });
    }

    [Fact]
    public void Index_OfTheManual_ListsEveryPage()
    {
        string index = Read("docs/README.md");
        string docs = Path.Combine(Root, "docs");

        Assert.All(
            Files("docs", "*.md").Select(file => Path.GetRelativePath(docs, file).Replace('\\', '/'))
                .Except(["README.md"]),
            page => Assert.Contains($"]({page})", index, StringComparison.Ordinal));
    }

    [Fact]
    public void Assumptions_AboutAkka_NameTestsThatExist()
    {
        string tests = string.Concat(Files("tests", "*Tests*.cs").Select(Read));
        string[] named =
        [
            .. from row in Read("docs/internals/dependency-assumptions.md").Split('\n')
               where row.StartsWith("| `", StringComparison.Ordinal)
               from test in row.Split('|')[^2].Split(',')
               select test.Trim(' ', '`'),
        ];

        Assert.NotEmpty(named);
        Assert.All(named, test => Assert.Contains($" {test}(", tests, StringComparison.Ordinal));
    }

    [Fact]
    public void Tutorial_FollowedToItsEnd_GivesTheFilesOfItsSample()
    {
        Dictionary<string, string> written = [];
        var blocks = Blocks("docs/tutorial.md").Concat(Blocks("docs/operate/deployment.md"));
        foreach (var (language, file, code) in blocks.Where(b => b.Language is "csharp" or "diff"))
        {
            written[file] = language == "diff" ? Patch(written[file], code) : code;
        }

        string sample = Path.Combine(Root, "samples", "Tutorial");
        Assert.Equal(
            Files("samples/Tutorial", "*.cs").Order(),
            written.Keys.Select(file => Path.GetFullPath(file, sample)).Order());
        Assert.All(written, file => Assert.Equal(Read($"samples/Tutorial/{file.Key}"), file.Value));
    }

    [Fact]
    public void Program_OfTheReadme_IsAWholeSampleOfAtMost40Lines()
    {
        string program = Assert.Single(Blocks("README.md"), block => block.Language == "csharp").Code;

        Assert.Equal(Read("samples/Hello/Program.cs"), program);
        Assert.InRange(program.Count(character => character == '\n'), 1, 40);
    }

    // The tutorial's files change from step to step, and have their own test.
    [Fact]
    public void Examples_OfTheManual_AreLinesOfCompiledFiles()
    {
        string[] sources =
        [
            .. from project in ProjectWithExamples().Matches(Read("HarmonyDB.sln").Replace('\\', '/'))
               from file in Files(project.Groups["directory"].Value, "*.cs")
               select Unindented(Read(file)),
        ];
        var examples = (
            from page in Files("docs", "*.md")
            where Path.GetFileName(page) != "tutorial.md"
            from block in Blocks(page)
            where block.Language.ToLowerInvariant() is "csharp" or "cs" or "c#"
            select (Page: Path.GetFileName(page), block.Code)).ToList();

        Assert.NotEmpty(examples);
        Assert.All(examples.Where(example => !NeedsOtherPackages(example.Page, example.Code)), example =>
        {
            string[] parts = PartsOf(example.Code);
            Assert.True(
                sources.Any(source => parts.All(part => source.Contains(part, StringComparison.Ordinal))),
                $"No compiled file has this example of {example.Page}. Change its source too, or add it to "
                + $"samples/ApiByExample/Guides:\n{example.Code}");
        });
    }

    /// <summary>Whether an example needs the clouds' SDKs or the OTLP exporter, which no sample references.</summary>
    private static bool NeedsOtherPackages(string page, string code) =>
        (page == "backups.md" && code.Contains("new S3ArchiveStore", StringComparison.Ordinal))
        || (page == "monitoring.md" && code.Contains("AddOtlpExporter", StringComparison.Ordinal));

    /// <summary>An example's using directives and paragraphs. Its source may have other lines between them.</summary>
    private static string[] PartsOf(string code) =>
    [
        .. UsingDirective().Replace(code, "$0\n")
            .Split("\n\n", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(Unindented),
    ];

    /// <summary>Looks for a page from the file's directory upwards, and then in the manual.</summary>
    private static string? FindPage(string file, string page)
    {
        string[] parts = Path.GetRelativePath(Root, file).Split(Path.DirectorySeparatorChar);
        return Enumerable.Range(1, parts.Length)
            .Select(levels => Path.Combine([Root, .. parts[..^levels], page]))
            .Append(Path.Combine(Root, "docs", page))
            .FirstOrDefault(File.Exists);
    }

    /// <summary>Applies one hunk, whose unchanged and removed lines must occur once.</summary>
    private static string Patch(string text, string hunk)
    {
        string Without(char sign) => string.Concat(hunk.TrimEnd('\n').Split('\n')
            .Where(line => !line.StartsWith(sign))
            .Select(line => line == "" ? "\n" : $"{line[1..]}\n"));

        string[] around = text.Split(Without('+'));
        Assert.True(around.Length == 2, $"This change fits in {around.Length - 1} places:\n{hunk}");
        return string.Join(Without('-'), around);
    }

    private static IEnumerable<(string Language, string File, string Code)> Blocks(string page) =>
        from block in CodeBlock().Matches(Read(page))
        select (block.Groups["language"].Value, block.Groups["file"].Value, block.Groups["code"].Value);

    /// <summary>The anchors that GitHub gives a page's headings, and those that are written in HTML.</summary>
    private static IEnumerable<string> Anchors(string page) => Heading().Matches(Prose(page))
        .Select(heading => Punctuation().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'))
        .Concat(HtmlAnchor().Matches(Prose(page)).Select(anchor => anchor.Groups[1].Value));

    private static string Prose(string page) => CodeBlock().Replace(Read(page), "");

    private static string Unindented(string code) =>
        $"\n{string.Join('\n', code.Trim().Split('\n').Select(line => line.Trim()))}\n";

    private static string Read(string path) => File.ReadAllText(Path.Combine(Root, path)).ReplaceLineEndings("\n");

    /// <summary>The files below a directory of the repository, without the output of builds.</summary>
    internal static IEnumerable<string> Files(string directory, string pattern)
    {
        string path = Path.GetFullPath(Path.Combine(Root, directory));
        return Directory.EnumerateDirectories(path)
            .Where(child => !Generated.Contains(Path.GetFileName(child)))
            .SelectMany(child => Files(child, pattern))
            .Concat(Directory.EnumerateFiles(path, pattern));
    }

    [GeneratedRegex("""(?ms)^ *```(?<language>[\w#]*)(?: title="(?<file>[^"]+)")?\n(?<code>.*?)^ *```""")]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"(?<directory>samples/[\w./]+|tests/[\w.]+\.(?:Tests|Compatibility))/[\w.]+\.csproj")]
    private static partial Regex ProjectWithExamples();

    [GeneratedRegex(@"\]\((?<path>[\w./-]*)(?:#(?<anchor>[^)]+))?\)")]
    private static partial Regex Link();

    // A script's variable before the path is left out, and a URL does not match.
    [GeneratedRegex(@"(?<=^|[^\w./$-]|\$\w+/)(?<path>[\w.][\w./-]*\.md)\b(?:#(?<anchor>[\w-]+))?")]
    private static partial Regex Mention();

    [GeneratedRegex(@"<a id=""([\w-]+)"">")]
    private static partial Regex HtmlAnchor();

    [GeneratedRegex(@"(?m)^#+ (.+)$")]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"(?m)^using [\w.]+;\n")]
    private static partial Regex UsingDirective();
}
