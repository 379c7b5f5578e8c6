using Xunit;

namespace HarmonyDB.Faults.Contention;

/// <summary>The checker of <c>contention</c> on histories with a known verdict.</summary>
public sealed class ContentionCheckerTests
{
    // Call 1 runs from 10 to 20, and takes one from the stock of 50. Call 2 tries the same.
    [Theory]
    [InlineData(15, 49, 1, "Committed", true, null)]
    [InlineData(15, 50, 0, "Refused", false, null)]
    [InlineData(25, 49, 1, "Unknown", false, null)]
    [InlineData(15, 50, 0, "Committed", true, "has read")]
    [InlineData(15, 49, 1, "Committed", false, "is not stored")]
    [InlineData(15, 49, 1, "Refused", true, "although it has failed")]
    [InlineData(25, 50, 0, "Refused", false, "did not exist")]
    [InlineData(15, 48, 1, "Refused", false, "did not exist")]
    public void SecondCall_MustFitTheJournal(
        long start, long amount, long writer, string outcome, bool isStored, string? violation)
    {
        ContendedCall[] history =
        [
            new(1, [("stock", -1)], Start: 10) { Seen = [new(50, 0)], End = 20 },
            new(2, [("stock", -1)], start)
            {
                Seen = [new(amount, writer)], End = 30, Outcome = Enum.Parse<CallEnd>(outcome),
            },
        ];

        string? found = ContentionChecker.FindViolation(
            history, isStored ? [1, 2] : [1], new() { ["stock"] = isStored ? new(48, 2) : new(49, 1) });

        Assert.Equal(violation is null, found is null);
        Assert.Contains(violation ?? "", found ?? "", StringComparison.Ordinal);
    }
}
