using System.Reflection;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Reads that run until they are cancelled wait through outages.</summary>
[Trait("Speed", "Slow")]
public sealed class LiveReadTests
{
    private static readonly DictionaryDefinition<int, string> Names = new("names");

    [Fact]
    public async Task LiveReads_ThatStartBeforeTheQuorum_WaitForIt()
    {
        await using var nodes = new TestNodes();
        ActorSystem[] early = await Task.WhenAll(nodes.StartNodeAsync(0), nodes.StartNodeAsync(3));
        IHarmonyDb member = HarmonyDb.Connect(early[0]);
        using var cancel = new CancellationTokenSource();
        Task[] reads = [.. early.SelectMany(system => Begin(system, CancellationToken.None))];
        Task[] cancelled = [.. early.SelectMany(system => Begin(system, cancel.Token))];

        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => member.WithTimeout(TimeSpan.FromSeconds(1.5)).GetAsync("a"u8.ToArray()));
        await cancel.CancelAsync();
        await Assert.AllAsync(cancelled, read => Assert.ThrowsAnyAsync<OperationCanceledException>(() => read));
        await Task.WhenAll(nodes.StartNodeAsync(1), nodes.StartNodeAsync(2));
        await new Plugins(early[0]).WriteAsync("a", 1, "1");
        await member.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        await new HarmonyCollections(member).Open(Names).SetAsync(1, "Ada");

        await Task.WhenAll(reads).WaitAsync(Plugins.Timeout);
    }

    [Fact]
    public async Task DictionaryWatch_ThatFailsWithinARevision_ReportsEachChangeOnce()
    {
        await using var nodes = new TestNodes();
        IHarmonyDb database = HarmonyDb.Connect(await nodes.StartLocalAsync());
        IHarmonyDb failing = DispatchProxy.Create<IHarmonyDb, FailingWatch>();
        ((FailingWatch)failing).Inner = database;
        HarmonyDictionary<int, string> names = new HarmonyCollections(failing).Open(Names);
        await names.SetAsync(0, "");
        using var timeout = new CancellationTokenSource(Plugins.Timeout);
        List<int> seen = [];

        await foreach (var change in names.WatchAsync(cancellationToken: timeout.Token).Take(5))
        {
            seen.Add(change.Key);
            if (change.IsInitial)
            {
                await names.LoadAsync(Enumerable.Range(1, 3).Select(key => KeyValuePair.Create(key, "")));
                await names.SetAsync(4, "");
            }
        }

        Assert.Equal([0, 1, 2, 3, 4], seen);
    }

    private static Task[] Begin(ActorSystem system, CancellationToken token)
    {
        IHarmonyDb db = HarmonyDb.Connect(system).WithTimeout(TimeSpan.FromMilliseconds(500));
        var watch = new WatchRequest("a"u8.ToArray()) { StartRevision = 1 };
        return
        [
            new HarmonyCollections(db).Open(Names).WatchAsync(cancellationToken: token).FirstAsync(token).AsTask(),
            db.WatchAsync(watch, token).FirstAsync(response => response.Events.Count > 0, token).AsTask(),
            db.Streams().ReadAsync(new() { Follow = true }, token).FirstAsync(token).AsTask(),
            db.Streams().ListAsync(follow: true, token).FirstAsync(token).AsTask(),
        ];
    }

    /// <summary>A database whose first watch fails after a fragment with one event.</summary>
    public class FailingWatch : DispatchProxy
    {
        private int _watches;

        public IHarmonyDb Inner { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            object? result = targetMethod!.Invoke(Inner, BindingFlags.DoNotWrapExceptions, null, args, null);
            return result is IAsyncEnumerable<WatchResponse> watch && ++_watches == 1 ? FailAsync(watch) : result;
        }

        private static async IAsyncEnumerable<WatchResponse> FailAsync(IAsyncEnumerable<WatchResponse> watch)
        {
            WatchResponse whole = await watch.FirstAsync(response => response.Events.Count > 0);
            WatchEvent first = whole.Events[0];
            yield return whole with { Events = [first], IsFragment = true, ResumeFrom = first.Revision };
            throw new RequestTimeoutException("The node is rebuilding its store.");
        }
    }
}
