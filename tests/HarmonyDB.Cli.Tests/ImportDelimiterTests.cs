using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Import;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Random tables that have the other delimiters inside their cells.</summary>
[Trait("Speed", "Slow")]
public sealed class ImportDelimiterTests
{
    private const int Tables = 1500;

    [Theory]
    [InlineData(1, ';')]
    [InlineData(2, '\t')]
    [InlineData(3, ',')]
    [InlineData(4, '|')]
    public void RandomTable_ComesBackOrIsRejected(int seed, char delimiter)
    {
        var random = new Random(seed);
        int rejected = 0;
        for (int table = 0; table < Tables; table++)
        {
            // A column has one shape, so that another delimiter often splits all rows alike, or a shape for each cell.
            string?[] shapes =
                [.. Enumerable.Range(0, random.Next(2, 5)).Select(_ => random.Next(3) > 0 ? Shape(random) : null)];
            string[][] rows = [.. Enumerable.Range(0, random.Next(1, 7))
                .Select(_ => shapes.Select(shape => Cell(random, shape ?? Shape(random))).ToArray())];
            int value = random.Next(1, shapes.Length);
            bool hasHeader = random.Next(2) == 0;
            var options = new ImportOptions
            {
                HasHeader = hasHeader,
                ValueField = hasHeader && random.Next(2) == 0 ? $"field{value}" : $"{value + 1}",
            };
            string[][] header = hasHeader ? [[.. shapes.Select((_, i) => $"field{i}")]] : [];
            string text = string.Concat(header.Concat(rows)
                .Select(row => string.Join(delimiter, row.Select(cell => Quote(cell, delimiter))) + "\n"));

            string[]? read = TryRead(text, options);
            rejected += read is null ? 1 : 0;
            Assert.True(read is not null || !hasHeader, $"The header settles it:\n{text}");
            Assert.True(read?.SequenceEqual(rows.Select(row => $"{row[0]} => {row[value]}")) ?? true, text);
        }

        Assert.InRange(rejected, 1, Tables / 2);
    }

    // An x stands for a word.
    private static string Shape(Random random) =>
        "x" + string.Concat(random.GetItems([";x", "\tx", ",x", "|x", ", x", "; x", " x", "\"x"], random.Next(3)));

    private static string Cell(Random random, string shape) =>
        string.Concat(shape.Select(part => part == 'x' ? random.GetString("abcde12", random.Next(2, 6)) : $"{part}"));

    private static string Quote(string cell, char delimiter) => cell.AsSpan().ContainsAny(delimiter, '"')
        ? $"\"{cell.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
        : cell;

    private static string[]? TryRead(string text, ImportOptions options)
    {
        var source = new ImportSource(
            () => new MemoryStream(Encoding.UTF8.GetBytes(text)), options, new ImportWarnings(_ => { }));
        try
        {
            return [.. source.Read(CancellationToken.None).Select(item => item is ImportRecord record
                ? $"{Encoding.UTF8.GetString(record.Key)} => {Encoding.UTF8.GetString(record.Value)}"
                : $"{item}")];
        }
        catch (CommandException refusal) when (refusal.Message.Contains("ambiguous", StringComparison.Ordinal)
            || refusal.Message == "line 1 looks like a header")
        {
            return null;
        }
    }
}
