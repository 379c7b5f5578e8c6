using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>More transactions than the database takes at once.</summary>
[Collection(nameof(SharedCluster))]
[Trait("Speed", "Slow")]
public sealed class BurstTests(SharedCluster shared)
{
    private const int Count = Budgets.MaxTransactionReads + 100;

    private static readonly CollectionOptions Patient = new() { TransactionTimeout = TimeSpan.FromMinutes(5) };

    private static readonly string Page = new('x', 10_000);

    // Room for ten pages.
    private static readonly CollectionOptions Tight =
        new() { TransactionTimeout = Patient.TransactionTimeout, ReadRoomBytes = 300_000 };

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
        const int Contenders = 160;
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
        Assert.InRange(tickets.Max(), 0, 2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task LargeReads_AreCounted_AndWaitForRoom_WhileSmallOnesPass(bool isOnMember)
    {
        var link = isOnMember ? _link : CountedDatabase.Of(shared.Cluster["c1"].Database);
        HarmonyDictionary<int, string> pages = await FillAsync(new(link.Database, Tight), 100);
        await pages.SetAsync(-1, "small");
        var commits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        link.BeforeWrite = _ => commits.Task;
        (int edits, bool hasSmallRead) = (0, false);
        using var cancel = new CancellationTokenSource();

        Task[] calls = [.. Enumerable.Range(0, 100).Select(
            i => pages.TryUpdateAsync(i, page => $"{page}{Interlocked.Increment(ref edits)}").AsTask())];
        await Poll.UntilAsync("the room is full", () => edits >= 10);
        Task withdrawn = pages.RemoveAsync(0, cancel.Token).AsTask();
        Task small = pages.TryUpdateAsync(-1, _ => $"{hasSmallRead = true}").AsTask();
        await Poll.UntilAsync("the small entry was read", () => hasSmallRead);

        // A pause of the machine makes some bodies count as slow.
        Assert.InRange(edits, 10, 30);
        Assert.InRange(Budgets.ReadSets.Bytes, 300_000, 1_000_000);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => withdrawn);
        commits.SetResult();
        await Task.WhenAll([small, .. calls]);
        Assert.Equal(100, await pages.ScanAsync().CountAsync(entry => entry.Value.Length > Page.Length));
        Assert.Equal(0, Budgets.ReadSets.Bytes);
    }

    [Fact]
    public async Task Updates_ThatWaitForRoom_KeepTheirOrder_AndSmallerOnesPass()
    {
        CollectionOptions options =
            Tight with { TurnPatience = TimeSpan.FromSeconds(1), TransactionTimeout = TimeSpan.FromSeconds(8) };
        HarmonyDictionary<int, string> pages = await FillAsync(new(_link.Database, options), 1);
        await pages.LoadAsync(Enumerable.Range(1, 6).Select(i => KeyValuePair.Create(i, Page + Page)));
        var commits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _link.BeforeWrite = _ => commits.Task;
        int edits = 0;
        Task[] holders = [.. Enumerable.Range(1, 5).Select(EditAsync)];
        await Poll.UntilAsync("the room is full", () => edits == 5);

        Task[] appends = [.. Enumerable.Range(0, 10).Select(i => pages.TryUpdateAsync(6, page => page + i).AsTask())];
        Task smaller = EditAsync(0);
        await Poll.UntilAsync("the smaller entry was read", () => edits == 6);

        // A queue gives up on a body after three times that patience, and a call on its queue after the timeout.
        // Both run on the real clock, and nothing shows that they have passed without effect.
        await Task.Delay(options.TransactionTimeout + options.TurnPatience);
        commits.SetResult();
        await Task.WhenAll([smaller, .. holders, .. appends]);
        Assert.Equal("0123456789", (await pages.ScanAsync().LastAsync()).Value[^10..]);

        Task EditAsync(int key) => pages.TryUpdateAsync(key, _ => $"{Interlocked.Increment(ref edits)}").AsTask();
    }

    [Fact]
    public async Task Transaction_WhoseRevisionIsCompactedWhileItWaitsForRoom_IsRetried()
    {
        CollectionOptions options = Tight with { TransactionTimeout = TimeSpan.FromSeconds(5) };
        var collections = new HarmonyCollections(_link.Database, options);
        HarmonyDictionary<int, string> pages = await FillAsync(collections, 41);
        var commits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _link.BeforeWrite = _ => commits.Task;
        (int edits, int attempts) = (0, 0);
        Task[] holders = [.. Enumerable.Range(1, 40).Select(i => collections.TransactAsync(
            _ => pages.TryUpdateAsync(i, _ => $"{Interlocked.Increment(ref edits)}").AsTask()))];
        await Poll.UntilAsync("the bodies' room is full", () => edits >= 10);

        Task waiting = collections.TransactAsync(async _ =>
        {
            await pages.TryGetAsync(-1);
            attempts++;
            await pages.SetAsync(-1, (await pages.TryGetAsync(0)).Value!);
        });
        await Poll.UntilAsync("it has its revision", () => attempts == 1);
        PutResult later = await shared.Database.PutAsync(new PutRequest("later"u8.ToArray(), default));
        await shared.Database.CompactAsync(new CompactRequest(later.Header.Revision));

        // The timeout runs on the real clock.
        await Task.Delay(options.TransactionTimeout);
        commits.SetResult();
        await Task.WhenAll([waiting, .. holders]);
        Assert.Equal((2, Page), (attempts, (await pages.ScanAsync().FirstAsync()).Value));
    }

    [Fact]
    public async Task Bodies_WithLargeReads_ThatWaitForEachOther_MakeWay()
    {
        var collections = new HarmonyCollections(_link.Database, Tight);
        HarmonyDictionary<int, string> pages = await FillAsync(collections, 15);
        var allHaveRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int reads = 0;

        Task all = Task.WhenAll(Enumerable.Range(0, 15).Select(i => collections.TransactAsync(async _ =>
        {
            await pages.RemoveAsync(i);
            Interlocked.Increment(ref reads);
            await allHaveRead.Task;
        })));

        await Poll.UntilAsync("all bodies have read", () => reads == 15);
        allHaveRead.SetResult();
        await all;
        Assert.Equal(0, await pages.CountAsync());
    }

    [Fact]
    public async Task HandleWrite_PassesBodies_ThatHoldAllTheirRoom()
    {
        var collections = new HarmonyCollections(_link.Database, Tight);
        HarmonyDictionary<int, string> pages = await FillAsync(collections, 41);
        var commits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _link.BeforeWrite = _ => commits.Task;
        (int reads, bool isEdited) = (0, false);
        Task[] bodies = [.. Enumerable.Range(1, 40).Select(i => collections.TransactAsync(async _ =>
        {
            await pages.RemoveAsync(i);
            Interlocked.Increment(ref reads);
        }))];
        await Poll.UntilAsync("the room is full", () => reads >= 10);

        Task edit = pages.TryUpdateAsync(0, _ => $"{isEdited = true}").AsTask();

        await Poll.UntilAsync("the entry was read", () => isEdited);
        commits.SetResult();
        await Task.WhenAll([edit, .. bodies]);
    }

    [Fact]
    public async Task Bodies_ThatAwaitOtherTransactions_EndOnAFullHeap()
    {
        var collections = new HarmonyCollections(_link.Database, Tight with { HeapHasSpace = () => false });
        HarmonyDictionary<int, string> pages = await FillAsync(collections, 31);
        (int running, int most) = (0, 0);

        await Task.WhenAll(Enumerable.Range(1, 30).Select(i => collections.TransactAsync(async _ =>
        {
            await pages.RemoveAsync(i);
            most = Math.Max(most, Interlocked.Increment(ref running));

            // As through an actor: nothing shows that this transaction is awaited.
            Task other;
            using (ExecutionContext.SuppressFlow())
            {
                other = Task.Run(() => collections.TransactAsync(async _ => await pages.TryGetAsync(0)));
            }

            await other;
            Interlocked.Decrement(ref running);
        }))).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.InRange(most, 1, 20);
    }

    private static async Task<HarmonyDictionary<int, string>> FillAsync(HarmonyCollections collections, int count)
    {
        HarmonyDictionary<int, string> pages = collections.Open(new DictionaryDefinition<int, string>(NewName()));
        await pages.LoadAsync(Enumerable.Range(0, count).Select(i => KeyValuePair.Create(i, Page)));
        return pages;
    }
}
