using System.Diagnostics;
using System.Reflection;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Requests;
using HarmonyDB.Streams;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Counts read barriers, each of which is a round trip between members.</summary>
[Collection(nameof(SharedNodes))]
public sealed class RoundTripTests(SharedNodes nodes)
{
    private readonly IHarmonyDb _follower = HarmonyDb.Connect(nodes.Follower);

    [Theory]
    [InlineData(10)]
    [InlineData(600_000)]
    [Trait("Speed", "Slow")]
    public async Task Recovery_FromASnapshotAndEvents_HasTwoBarriers(int snapshotBytes)
    {
        var plugins = Plugins.Add(nodes.Follower);
        string first = new('x', snapshotBytes);
        IActorRef writer = plugins.Start("a");
        await writer.PersistAsync(first);
        await writer.SnapshotAsync();
        await writer.PersistAsync("second");

        Assert.Equal(2, await CountAsync(
            async () => Assert.Equal([first, "second"], await plugins.Start("a").StateAsync())));
    }

    [Theory]
    [InlineData("another member", 0)]
    [InlineData("a member that is ahead", 2)]
    [InlineData("another cluster", 2)]
    public async Task Queries_AfterAPage_SkipTheirBarriersOnlyIfTheStoreHasItsState(string source, int barriers)
    {
        var elsewhere = new SharedBarrier();
        await elsewhere.Share(HarmonyDb.Connect(nodes.Dataless).Streams()).StatisticsAsync();
        await _follower.Streams().StatisticsAsync();
        StorePoint seen = elsewhere.Seen!.Value;
        var barrier = new SharedBarrier();
        barrier.Advance(source switch
        {
            "a member that is ahead" => seen with { AppliedIndex = ulong.MaxValue, Revision = long.MaxValue },
            "another cluster" => seen with { ClusterId = seen.ClusterId + 1 },
            _ => seen,
        });

        Assert.Equal(barriers, await CountAsync(async () =>
        {
            await barrier.RangeAsync(_follower, new("key"u8.ToArray()), default);
            await barrier.Share(_follower.Streams()).GetAsync("a");
        }));
    }

    [Fact]
    public async Task Wait_ForAnEventInProgress_HasOneBarrier()
    {
        var plugins = Plugins.Add(nodes.Follower);
        var gate = new Gate();
        await using var owner = new OtherNode(plugins);
        owner.Run(new Chain("counted") { JournalPluginId = plugins.JournalId, Then = (_, _, _) => gate.PassAsync() });
        await plugins.WriteAsync("a", 1, "one");
        await gate.Reached;
        var counted = CountedReads.Over(_follower);

        Task wait = new ProjectionCatalog((IHarmonyDb)counted).WaitAsync("counted", 1);
        await Poll.UntilAsync("the wait watches", () => Task.FromResult(counted.IsWatching));
        Assert.False(wait.IsCompleted);
        gate.Open();
        await wait.WaitAsync(Plugins.Timeout);

        Assert.Equal(1, counted.Barriers);
    }

    [Fact]
    public async Task Feed_OfSeveralTags_HasNoBarrierAfterItsStart()
    {
        var plugins = Plugins.Add(nodes.Follower);
        string journal = PluginSettings.From(nodes.Follower, plugins.JournalId).JournalName;
        var counted = CountedReads.Over(_follower);
        var events = new ProjectionEvents((IHarmonyDb)counted, new Chain("tags") { Tags = ["x", "y"] }.Define(journal));
        await using var feed = events.FollowAsync(0, _ => { }, default).GetAsyncEnumerator();
        await plugins.WriteTaggedAsync("x", "a", 1, "one");
        Assert.True(await feed.MoveNextAsync());
        int atStart = counted.Barriers;

        await plugins.WriteTaggedAsync("y", "a", 2, "two");

        Assert.True(await feed.MoveNextAsync());
        Assert.Equal((2, atStart), (feed.Current.Single().SequenceNumber, counted.Barriers));
    }

    // A node traces a barrier only within a span of its own, so the call and each span of a plugin get one.
    internal static async Task<int> CountAsync(Func<Task> call)
    {
        int barriers = 0;
        ActivitySource? node = null;
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name.StartsWith("HarmonyDB", StringComparison.Ordinal),
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = span =>
            {
                if (span.Source != node)
                {
                    _ = node?.StartActivity("plugin");
                }
                else if (span.OperationName == "ReadIndex")
                {
                    Interlocked.Increment(ref barriers);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        return await NodeActivities.TraceAsync("test", 0, async _ =>
        {
            node = Activity.Current!.Source;
            await call();
            return barriers;
        });
    }
}

/// <summary>A member that counts the reads that ask for a barrier. Its watches never time out.</summary>
public class CountedReads : DispatchProxy
{
    private IHarmonyDb _inner = null!;
    private int _barriers;
    private volatile bool _isWatching;

    public int Barriers => _barriers;

    public bool IsWatching => _isWatching;

    public static CountedReads Over(IHarmonyDb inner)
    {
        var counted = (CountedReads)Create<IHarmonyDb, CountedReads>();
        counted._inner = inner;
        return counted;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        switch (args)
        {
            case [string journal]:
                return new EventStreams(((IMemberDatabase)_inner).StreamTransport with { Read = ReadAsync }, journal);
            case [WatchRequest watch, _]:
                return WatchAsync(watch);
            default:
                Interlocked.Add(ref _barriers, args is [RangeRequest { Serializable: true }, _] ? 0 : 1);
                return targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, null, args, null);
        }
    }

    private IAsyncEnumerable<StreamPage> ReadAsync(StreamQuery query, CancellationToken cancellationToken)
    {
        Interlocked.Add(ref _barriers, query.SeenIndex == 0 ? 1 : 0);
        return ((IMemberDatabase)_inner).StreamTransport.Read(query, cancellationToken);
    }

    private async IAsyncEnumerable<WatchResponse> WatchAsync(WatchRequest watch)
    {
        _isWatching = true;
        await foreach (WatchResponse response in _inner.WatchAsync(watch))
        {
            yield return response;
        }
    }
}
