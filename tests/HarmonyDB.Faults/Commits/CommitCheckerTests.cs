using Xunit;

namespace HarmonyDB.Faults.Commits;

/// <summary>The checker of <c>commits</c> on histories with a known verdict.</summary>
public sealed class CommitCheckerTests
{
    private static readonly CountingRead[] KeyAndStream = [new(ReadKind.Key, 0), new(ReadKind.Stream, 0)];

    // Transaction 1 runs from 10 to 20, and raises both counts.
    [Theory]
    [InlineData(15, 0, 0, false, null)]
    [InlineData(15, 1, 1, false, null)]
    [InlineData(25, 1, 1, true, null)]
    [InlineData(15, 0, 1, false, "no single state")]
    [InlineData(15, 2, 2, false, "no single state")]
    [InlineData(25, 0, 0, false, "comes before write 1")]
    [InlineData(15, 0, 0, true, "outdated reads")]
    public void SecondTransaction_MustFitOneStateWithinItsCall(
        long start, long key, long stream, bool writes, string? violation)
    {
        CommitRecord[] history =
        [
            new(1, [], new(0, 0, Key: 0), Start: 10) { End = 20 },
            new(2, KeyAndStream, writes ? new(1, 1, null) : null, start) { Results = [key, stream], End = 30 },
        ];

        string? found = CommitChecker.FindViolation(history, writes ? [1, 2] : [1]);

        Assert.Equal(violation is null, found is null);
        Assert.Contains(violation ?? "", found ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 0, "is lost")]
    [InlineData(false, 1, "is stored")]
    [InlineData(null, 2, "twice")]
    public void Journal_MustMatchTheOutcome(bool? succeeded, int copies, string violation) => Assert.Contains(
        violation,
        CommitChecker.FindViolation(
            [new(1, [], new(0, 0, null), 0) { Succeeded = succeeded }], [.. Enumerable.Repeat(1L, copies)]),
        StringComparison.Ordinal);
}
