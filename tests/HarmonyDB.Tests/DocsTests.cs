using System.Text.RegularExpressions;
using Xunit;

namespace HarmonyDB.Tests;

/// <summary>The docs' links lead somewhere, and their examples are the code of samples that CI runs.</summary>
public sealed partial class DocsTests
{
    private static readonly string Root = RepositoryTests.Root;
    private static readonly string[] Generated = [".git", "artifacts", "bin", "node_modules", "obj"];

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

    /// <summary>The anchors that GitHub gives a page's headings.</summary>
    private static IEnumerable<string> Anchors(string page) =>
        from heading in Heading().Matches(Prose(page))
        select Punctuation().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-');

    private static string Prose(string page) => CodeBlock().Replace(Read(page), "");

    private static string Unindented(string code) =>
        $"\n{string.Join('\n', code.Trim().Split('\n').Select(line => line.Trim()))}\n";

    private static string Read(string path) => File.ReadAllText(Path.Combine(Root, path)).ReplaceLineEndings("\n");

    private static IEnumerable<string> Files(string directory, string pattern)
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

    [GeneratedRegex(@"(?m)^#+ (.+)$")]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"(?m)^using [\w.]+;\n")]
    private static partial Regex UsingDirective();
}
