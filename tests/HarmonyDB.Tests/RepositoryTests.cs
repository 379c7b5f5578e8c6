using System.Text.RegularExpressions;
using Xunit;

namespace HarmonyDB.Tests;

/// <summary>The repository's own conventions, checked on its files.</summary>
public sealed partial class RepositoryTests
{
    /// <summary>The root directory of the repository.</summary>
    internal static readonly string Root = FindRoot();

    [Fact]
    public void Projects_OfTheProduct_SayWhatTheyAreFor() =>
        Assert.All(
            Directory.GetDirectories(Path.Combine(Root, "src"), "HarmonyDB*"),
            folder => Assert.True(File.Exists(Path.Combine(folder, "DESIGN.md")), folder));

    [Fact]
    public void Code_OfSourceAndTests_IsFinished() => Assert.DoesNotContain(
        Files("src").Concat(Files("tests")), f => Unfinished().IsMatch(f.Text));

    // dotnet format does not check the width.
    [Fact]
    public void Lines_OfCode_HaveAtMost120Columns() => Assert.Empty(
        from file in Files("src").Concat(Files("tests")).Concat(Files("samples"))
        from line in file.Text.ReplaceLineEndings("\n").Split('\n').Index()
        where line.Item.Length > 120
        select $"{file.Path}:{line.Index + 1}");

    // Such a test would pass without having run. It must be a SkippableFact and throw SkipException.
    [Fact]
    public void Tests_ThatCannotRunHere_DoNotReturnEarly() => Assert.Empty(
        Files("tests")
            .Where(f => f.Path.EndsWith("Tests.cs", StringComparison.Ordinal) && EarlyReturn().IsMatch(f.Text))
            .Select(f => f.Path));

    // Such a test would fail on Windows. It must use HoconPath.Quote.
    [Fact]
    public void Paths_InHocon_AreEscaped() =>
        Assert.Empty(Files("tests").Where(f => RawPath().IsMatch(f.Text)).Select(f => f.Path));

    [GeneratedRegex(@"\b(dir|file|path) = \\?""\{")]
    private static partial Regex RawPath();

    [GeneratedRegex(@"if \(.*(OperatingSystem\.|IsPrivileged|Obstacle\(|TryMount\(|Exists\(""/).*\s+\{\s+return;")]
    private static partial Regex EarlyReturn();

    [GeneratedRegex(@"throw new NotImplemented|=> throw new NotSupportedException\(\)|//\s*(TODO|FIXME|HACK|XXX)\b")]
    private static partial Regex Unfinished();

    private static IEnumerable<(string Path, string Text)> Files(string folder) =>
        from path in Directory.EnumerateFiles(Path.Combine(Root, folder), "*.cs", SearchOption.AllDirectories)
        let relative = Path.GetRelativePath(Root, path).Replace('\\', '/')
        where !relative.Split('/').Any(part => part is "obj" or "bin")
            && !relative.EndsWith("/RepositoryTests.cs", StringComparison.Ordinal)
        select (relative, File.ReadAllText(path));

    private static string FindRoot()
    {
        string? folder = AppContext.BaseDirectory;
        while (folder is not null && !File.Exists(Path.Combine(folder, "HarmonyDB.sln")))
        {
            folder = Path.GetDirectoryName(folder);
        }

        return folder
            ?? throw new InvalidOperationException(
                $"{AppContext.BaseDirectory} is not in the repository: no folder above it has HarmonyDB.sln.");
    }
}
