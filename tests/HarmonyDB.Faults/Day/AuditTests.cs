using HarmonyDB.Faults.Day.Shop;
using Xunit;

namespace HarmonyDB.Faults.Day;

public sealed class AuditTests
{
    private const long ClosedAt = 1000;

    private static readonly Books Right = new()
    {
        Journal = [new("a", 3), new("a", 4)],
        Balances = { ["a"] = 7 },
        Posted = { ["a"] = 7 },
        Reminded = { [4] = "a" },
        Visits = { ["v"] = 2 },
        Indexed = { ["v"] = 2 },
        Watched = { ["v"] = 2 },
        JobRuns = [ClosedAt - 5],
    };

    [Fact]
    public void Violations_UnacknowledgedDepositsStoredOrNot_None() => Assert.Empty(Violations(Right));

    [Fact]
    public void Violations_EachKindOfWrongData_IsFound()
    {
        Finds("not in the journal", Right with { Journal = [new("a", 3)] });
        Finds("not in the journal", Right with { Journal = [new("a", 4), new("a", 3)] });
        Finds("never sent", Right with { Journal = [.. Right.Journal, new("a", 9)] });
        Finds("repeated", Right with { Journal = [.. Right.Journal, new("a", 3)] });
        Finds("read model", Right with { Balances = [] });
        Finds("worker", Right with { Posted = new() { ["a"] = 10 } });
        Finds("reminders", Right with { Reminded = [] });
        Finds("index", Right with { Indexed = [] });
        Finds("watch", Right with { Watched = [] });
        Finds("outbox", Right with { Queued = 1 });
        Finds("never ran", Right with { JobRuns = [] });
        Finds("paused", Right with { JobRuns = [5] });

        static void Finds(string text, Books books) =>
            Assert.Contains(Violations(books), violation => violation.Contains(text, StringComparison.Ordinal));
    }

    private static string[] Violations(Books books)
    {
        var audit = new Audit();
        Array.ForEach([3, 4, 5], amount => audit.Add(new DepositSent("a", amount)));
        audit.Add(new Receipt("a", SequenceNr: 2, Amount: 4, Balance: 7));
        return audit.Violations(books, ClosedAt);
    }
}
