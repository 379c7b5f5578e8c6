using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>More transactions than may run at once.</summary>
[Collection(nameof(SharedCluster))]
public sealed class BurstTests(SharedCluster shared)
{
    private const int MaxRunning = TransactionAdmission.MaxRunning;

    private readonly CountedDatabase _link = CountedDatabase.Of(shared.Database.WithTimeout(TimeSpan.FromMinutes(1)));

    [Fact]
    public async Task Transactions_OfEveryKind_WaitBeforeTheyRead_AndThenAllCommit()
    {
        var options = new CollectionOptions { TransactionTimeout = TimeSpan.FromHours(1) };
        var collections = new HarmonyCollections(_link.Database, options);
        HarmonyDictionary<int, int> numbers = collections.Open(new DictionaryDefinition<int, int>(NewName()));
        await numbers.SetAsync(0, 0);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int commits = 0, bodies = 0;
        _link.BeforeWrite = _ =>
        {
            Interlocked.Increment(ref commits);
            return gate.Task;
        };

        Task[] calls =
        [
            .. Enumerable.Range(1, MaxRunning + 100).Select(i => numbers.SetAsync(i, i).AsTask()),
            numbers.TryUpdateAsync(0, _ => Interlocked.Increment(ref bodies)).AsTask(),
            collections.TransactAsync(async _ => await numbers.SetAsync(-1, Interlocked.Increment(ref bodies))),
        ];
        await Poll.UntilAsync("the first ones commit", () => commits >= MaxRunning);
        Assert.Equal((MaxRunning, 0), (commits, bodies));
        gate.SetResult();

        await Task.WhenAll(calls);
        Assert.Equal(calls.Length, await numbers.CountAsync());
    }

    [Fact]
    public async Task Bodies_ThatWaitForEachOther_AllRun()
    {
        var collections = new HarmonyCollections(_link.Database);
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int started = 0;

        await Task.WhenAll(Enumerable.Range(0, MaxRunning + 1).Select(_ => collections.TransactAsync(_ =>
        {
            if (Interlocked.Increment(ref started) > MaxRunning)
            {
                all.SetResult();
            }

            return all.Task;
        }))).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(MaxRunning + 1, started);
    }
}
