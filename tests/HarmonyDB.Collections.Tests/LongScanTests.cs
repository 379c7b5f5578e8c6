using System.Text.Json;

namespace HarmonyDB.Collections.Tests;

/// <summary>Scans whose revision is compacted between two pages.</summary>
[Trait("Speed", "Slow")]
public sealed class LongScanTests : IAsyncLifetime
{
    private static readonly int[] Numbers = [.. Enumerable.Range(0, 40)];
    private static readonly SetDefinition<int> Members = new("members");

    private ServedNode _node = null!;

    private IHarmonyDb Database => _node.Connect(Route.Member);

    public async Task InitializeAsync() => _node = await ServedNode.StartAsync();

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Keys_ContinueOnEveryRoute_WithTheOptionThatTheErrorNames()
    {
        // More pages than a member sends ahead to a node without data.
        await Task.WhenAll(Numbers.Select(n => Database.PutAsync(new byte[] { 1, (byte)n }, new byte[1])));
        var request = new ScanRequest(new byte[] { 1 }, new byte[] { 2 }) { PageKeysMaximum = 2 };
        var continuing = request with { ContinueAfterCompaction = true };
        foreach (IHarmonyDb database in Enum.GetValues<Route>().Select(route => _node.Connect(route)))
        {
            var error = await Assert.ThrowsAsync<CompactedRevisionException>(
                () => ReadSlowlyAsync(database.ScanAsync(request)));
            List<KeyValue> found = await ReadSlowlyAsync(database.ScanAsync(continuing));

            Assert.Equal(2, error.Message.Split("ScanRequest.ContinueAfterCompaction").Length);
            Assert.Equal(Numbers, found.Select(keyValue => (int)keyValue.Key.Span[1]));
            await Assert.ThrowsAsync<CompactedRevisionException>(
                () => ReadSlowlyAsync(database.ScanAsync(continuing with { Revision = 2 })));
        }
    }

    [Fact]
    public async Task EveryCollection_Continues_WithTheOptionThatTheErrorNames()
    {
        // A first page has up to 128 keys.
        int[] numbers = [.. Enumerable.Range(0, 140)];
        var definition = new DictionaryDefinition<int, User>("users");
        var byWord = IndexDefinition.Many(definition, "words", user => user.Email.Split(' '));
        var collections = new HarmonyCollections(Database, byWord);
        var users = collections.Open(definition);
        var set = collections.Open(Members);
        var scores = collections.Open(new SortedSetDefinition<int>("scores"));
        var list = collections.Open(new ListDefinition<int>("list"));
        var queue = collections.Open(new QueueDefinition<int>("queue") { MaxAttempts = 1 });
        await collections.TransactAsync(async _ =>
        {
            foreach (int n in numbers)
            {
                await users.SetAsync(n, new User("a b"));
                await set.AddAsync(n);
                await scores.SetAsync(n, -n);
                await list.AddLastAsync(n);
                await queue.EnqueueAsync(n);
            }
        });

        await CheckAsync(users.ScanAsync(new() { Descending = true, Limit = 135 }), 135);
        await CheckAsync(users.FindAsync(byWord));
        await CheckAsync(set.ScanAsync());
        await CheckAsync(set.IntersectAsync(Members));
        await CheckAsync(scores.RangeAsync());
        await CheckAsync(queue.ScanAsync("", default));
        await foreach (Delivery<int> delivery in queue.ReceiveAsync(TimeSpan.FromHours(1)).Take(numbers.Length))
        {
            await queue.RetryAsync(delivery);
        }

        await CheckAsync(queue.DeadLettersAsync());
        Assert.Equal(numbers[..135], await ReadSlowlyAsync(
            list.RangeAsync(..135).ContinueAfterCompaction(), () => list.AddFirstAsync(-1).AsTask()));
        Assert.Equal(numbers[..139], await ReadSlowlyAsync(
            set.ScanAsync().ContinueAfterCompaction(), () => set.RemoveAsync(139).AsTask()));
        Assert.Throws<ArgumentException>(() => users.WatchAsync().ContinueAfterCompaction());

        async Task CheckAsync<T>(IAsyncEnumerable<T> scan, int count = 140)
        {
            var error = await Assert.ThrowsAsync<CompactedRevisionException>(() => ReadSlowlyAsync(scan));
            List<T> found = await ReadSlowlyAsync(scan.ContinueAfterCompaction());

            Assert.Contains("ContinueAfterCompaction()", error.Message);
            Assert.Equal(count, found.Count);
            Assert.Equal(JsonSerializer.Serialize(await scan.ToListAsync()), JsonSerializer.Serialize(found));
        }
    }

    [Fact]
    public async Task Transaction_KeepsOneRevision_AndRunsAgain()
    {
        var collections = new HarmonyCollections(Database);
        var set = collections.Open(Members);
        await collections.TransactAsync(_ => Task.WhenAll(Numbers.Select(n => set.AddAsync(n).AsTask())));
        int attempts = 0;

        await collections.TransactAsync(_ =>
            ++attempts == 1 ? ReadSlowlyAsync(set.ScanAsync().ContinueAfterCompaction()) : Task.CompletedTask);

        Assert.Equal(2, attempts);
    }

    // Compacts after the 1st and the 21st item.
    private async Task<List<T>> ReadSlowlyAsync<T>(IAsyncEnumerable<T> scan, Func<Task>? change = null)
    {
        List<T> found = [];
        await foreach (T item in scan)
        {
            found.Add(item);
            if (found.Count is 1 or 21)
            {
                await (change?.Invoke() ?? Task.CompletedTask);
                PutResult put = await Database.PutAsync("other"u8.ToArray(), "1"u8.ToArray());
                await Database.CompactAsync(new CompactRequest(put.Header.Revision));
            }
        }

        return found;
    }
}
