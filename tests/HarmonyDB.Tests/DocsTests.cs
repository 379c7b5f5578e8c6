using System.Text.RegularExpressions;
using Xunit;

namespace HarmonyDB.Tests;

/// <summary>The docs' links lead somewhere, and their examples are the code of samples that CI runs.</summary>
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
        string tests = string.Concat(Files("tests", "*Tests.cs").Select(Read));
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

    [Theory]
    [InlineData("README.md")]
    [InlineData("docs/guide/api.md")]
    [InlineData("docs/guide/persistence.md", "tests/HarmonyDB.Persistence.Tests", "## Changing an event's type")]
    [InlineData("docs/guide/queues.md", "tests/HarmonyDB.Collections.Tests")]
    public void Examples_OfAPage_AreLinesOfTheSamples(string page, string more = "samples", string start = "")
    {
        string[] samples = [.. Files("samples", "*.cs").Union(Files(more, "*.cs")).Select(f => Unindented(Read(f)))];
        string[] paragraphs =
        [
            .. from block in Blocks(page, start)
               where block.Language == "csharp"
               from paragraph in UsingDirective().Replace(block.Code, "").Split("\n\n")
               where paragraph.Trim() != ""
               select Unindented(paragraph),
        ];

        Assert.NotEmpty(paragraphs);
        Assert.All(paragraphs, paragraph => Assert.True(
            samples.Any(sample => sample.Contains(paragraph, StringComparison.Ordinal)), $"No sample has:{paragraph}"));
    }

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

    /// <summary>The page's code blocks, from the text <paramref name="start"/> on.</summary>
    private static IEnumerable<(string Language, string File, string Code)> Blocks(string page, string start = "") =>
        from block in CodeBlock().Matches(Read(page), Read(page).IndexOf(start, StringComparison.Ordinal))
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

    [GeneratedRegex("""(?ms)^```(?<language>\w*)(?: title="(?<file>[^"]+)")?\n(?<code>.*?)^```""")]
    private static partial Regex CodeBlock();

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
