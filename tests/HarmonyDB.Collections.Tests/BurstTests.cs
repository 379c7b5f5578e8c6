using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>More transactions than the database takes at once.</summary>
[Collection(nameof(SharedCluster))]
public sealed class BurstTests(SharedCluster shared)
{
    private const int Count = Budgets.MaxTransactionReads + 100;

    private static readonly CollectionOptions Patient = new() { TransactionTimeout = TimeSpan.FromMinutes(5) };

    private readonly CountedDatabase _link = CountedDatabase.Of(shared.Database.WithTimeout(TimeSpan.FromMinutes(1)));

    [Fact]
    public async Task Bodies_StartInTheirCall_AndHoldNoPermitWhileTheyWaitForEachOtherOrAnOutsideWrite()
    {
        var collections = new HarmonyCollections(_link.Database, Patient);
        HarmonyDictionary<int, int> numbers = collections.Open(new DictionaryDefinition<int, int>(NewName()));
        await numbers.SetAsync(0, 0);
        var allHaveRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int reused = 0, reads = 0;
        List<Task> calls = [];

        while (++reused <= Count)
        {
            calls.Add(collections.TransactAsync(async _ =>
            {
                int own = reused;
                await numbers.TryGetAsync(own);
                Interlocked.Increment(ref reads);
                await allHaveRead.Task;
                await HarmonyCollections.OutsideTransactionAsync(async () => await numbers.SetAsync(own, own));
            }));
        }

        await Poll.UntilAsync("all bodies have read", () => reads == Count);
        allHaveRead.SetResult();
        await Task.WhenAll(calls);
        Assert.Equal(Count + 1, await numbers.CountAsync());
    }

    [Fact]
    public async Task Transactions_OnOneEntry_AllCommit_AndKeepItsStoredLineShort()
    {
        const int Contenders = 10 * Budgets.TurnsPerLine;
        string name = NewName();
        var collections = new HarmonyCollections(_link.Database, Patient);
        HarmonyDictionary<int, int> numbers = collections.Open(new DictionaryDefinition<int, int>(name));
        await numbers.SetAsync(0, 0);
        var lines = KeyRange.Of(new CollectionKeys(CollectionKeys.Root, name).Lines);
        var allHaveRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        long[] tickets = new long[Contenders];
        int reads = 0;

        await Task.WhenAll(Enumerable.Range(0, Contenders).Select(i => collections.TransactAsync(async _ =>
        {
            int value = (await numbers.TryGetAsync(0)).Value;
            if (Interlocked.Increment(ref reads) == Contenders)
            {
                allHaveRead.SetResult();
            }

            await allHaveRead.Task;
            tickets[i] = (await _link.Database.RangeAsync(new(lines.Start, lines.End) { CountOnly = true })).Count;
            await numbers.SetAsync(0, value + 1);
        })));

        Assert.Equal(Contenders, await collections.TransactAsync(async _ => (await numbers.TryGetAsync(0)).Value));
        Assert.InRange(tickets.Max(), 1, 3 * Budgets.TurnsPerLine);
    }
}
