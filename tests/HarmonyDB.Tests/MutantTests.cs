using System.Text.RegularExpressions;
using Xunit;

namespace HarmonyDB.Tests;

/// <summary>The banks in tests/Mutants still fit the source. Running them takes too long for every change.</summary>
public sealed partial class MutantTests
{
    private static readonly string[] Banks =
        [.. Directory.GetFiles(Path.Combine(RepositoryTests.Root, "tests", "Mutants"), "*.txt").Order().Select(Read)];

    [Fact]
    public void Edits_InTheOrderOfTheBuild_EachMatchOnce()
    {
        Dictionary<string, string> edited = [];
        var edits = (
            from mutant in Banks.SelectMany(bank => Definition().Matches(bank))
            from section in mutant.Value.Split("\nfile ").Skip(1)
            from edit in Edit().Matches(section)
            select (Id: mutant.Groups["id"].Value, File: section.Split('\n')[0], Lines: edit)).ToList();

        Assert.NotEmpty(edits);
        Assert.All(edits, edit =>
        {
            string Text(string side) => string.Join('\n', edit.Lines.Groups[side].Captures.Select(line => line.Value));

            string[] around = (edited.GetValueOrDefault(edit.File) ?? Read(edit.File)).Split(Text("old"));
            Assert.True(around.Length == 2, $"{edit.Id} fits {around.Length - 1} places. Update it in tests/Mutants.");
            edited[edit.File] = string.Join(Text("new"), around);
        });
    }

    [Fact]
    public void Mutants_EachHaveTheirOwnId_AnEdit_AndACheck()
    {
        Assert.Distinct(Banks.SelectMany(bank => Definition().Matches(bank)).Select(m => m.Groups["id"].Value));
        Assert.All(Banks, bank => Assert.All(Definition().Matches(bank), mutant =>
        {
            Assert.Matches(@"\n\+.*MUTANT", mutant.Value);
            Assert.Matches(@"\n(test|run) ", bank[..Definition().Match(bank).Index] + mutant.Value);
        }));
    }

    private static string Read(string path) =>
        File.ReadAllText(Path.Combine(RepositoryTests.Root, path)).ReplaceLineEndings("\n");

    [GeneratedRegex(@"^(?<id>[A-Z]\S*) .*(\n(?![A-Z]).*)*", RegexOptions.Multiline)]
    private static partial Regex Definition();

    [GeneratedRegex(@"(\n-(?<old>.*))+(\n\+(?<new>.*))+")]
    private static partial Regex Edit();
}
