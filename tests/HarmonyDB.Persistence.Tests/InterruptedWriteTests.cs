using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Streams;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Writes whose commands fail at a chosen step, before or after they are applied.</summary>
[Collection(nameof(SharedNodes))]
public sealed class InterruptedWriteTests(SharedNodes nodes)
{
    private readonly Plugins _plugins = Add(nodes.Local);

    [Fact]
    public async Task PersistAll_WhoseNodeDiesAtAnyStep_IsStoredWholeOrNotAtAll()
    {
        int count = TestNodes.IsFullSize ? 10_000 : 700;
        HashSet<int> outcomes = [];
        for (int step = 1; ; step++)
        {
            int steps = 0;
            PluginStore store = Store(_plugins, async write =>
            {
                StreamResult? result = Interlocked.Increment(ref steps) <= step ? await write() : null;
                return steps < step ? result! : throw new NodeStoppedException("Killed.", null);
            });

            Exception? failure = await Record.ExceptionAsync(
                () => WriteAsync(store, Atomic($"a{step}", 1, Enumerable.Repeat(new byte[2100], count))));

            (List<IPersistentRepresentation> events, long highest) = await _plugins.ReplayAsync($"a{step}");
            Assert.Equal(highest, events.Count);
            outcomes.Add(events.Count);
            if (failure is null)
            {
                break;
            }
        }

        Assert.Equal([0, count], outcomes.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Append_WithAnUnknownOutcome_SucceedsOnce(bool wasApplied)
    {
        int steps = 0;
        PluginStore store = Store(_plugins, async write =>
        {
            StreamResult? result = ++steps > 1 || wasApplied ? await write() : null;
            return steps > 1 ? result! : throw new OutcomeUnknownException("Lost.", null);
        });

        await WriteAsync(store, Atomic("a", 1, "1", "2"));

        Assert.Equal(["1", "2"], await _plugins.PayloadsAsync("a"));
    }

    [Fact]
    public async Task Append_WithAnUnknownOutcome_DoesNotTakeAnotherWritersEventForItsOwn()
    {
        int steps = 0;
        PluginStore store =
            Store(_plugins, write => ++steps > 1 ? write() : throw new OutcomeUnknownException("Lost.", null));
        await _plugins.SendAsync(new AtomicWrite(new Persistent("1", 1, "a", writerGuid: "another")));

        await Assert.ThrowsAsync<WriterConflictException>(() => WriteAsync(store, Atomic("a", 1, "1")));
    }

    [Fact]
    public async Task Outage_LongerThanTheCallTimeout_IsAFailure_NotARejection()
    {
        PluginStore store =
            Store(_plugins, _ => throw new TooManyRequestsException("Busy."), TimeSpan.FromMilliseconds(50));

        await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(store, Atomic("a", 1, "1")));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Snapshot_WhoseNodeDiesMidway_LeavesTheOldOne_AndNoGarbage()
    {
        await using var own = new TestNodes();
        var plugins = new Plugins(await own.StartLocalAsync("streams.upload-timeout = 5s"), "harmony");
        await plugins.SaveAsync("a", 1, "old");
        JournalStatistics before = await plugins.Streams.StatisticsAsync();
        int steps = 0;
        PluginStore store = Store(
            plugins,
            write => Interlocked.Increment(ref steps) <= 6 ? write() : throw new NodeStoppedException("Killed.", null));

        await Assert.ThrowsAsync<NodeStoppedException>(
            () => store.Streams.SaveSnapshotAsync("a", new(1, 0, new byte[4 << 20])));

        Assert.Equal("old", (await plugins.LoadAsync("a"))?.Snapshot);
        await Poll.UntilAsync("the chunks are gone", async () => await plugins.Streams.StatisticsAsync() == before);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(8)]
    public async Task Upload_WithARejectedPart_SendsOnlyThatAgain(int rejected)
    {
        int steps = 0;
        PluginStore store = Store(
            _plugins,
            write => Interlocked.Increment(ref steps) == rejected ? throw new TooManyRequestsException("") : write());

        await store.Streams.SaveSnapshotAsync("a", new(1, 0, new byte[2 << 20]));

        Assert.Equal(9, steps);
        Assert.Equal(2 << 20, (await store.Streams.LoadSnapshotAsync("a", new()))?.Data.Length);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Uploads_AboveTheNodesLimit_WaitInsteadOfBeingRejected()
    {
        await using var own = new TestNodes();
        var plugins = new Plugins(await own.StartLocalAsync("limits.max-pending-bytes = 20MiB"), "harmony");
        int steps = 0;
        PluginStore store = Store(plugins, write =>
        {
            Interlocked.Increment(ref steps);
            return write();
        });
        var snapshot = new StreamSnapshot(1, 0, new byte[1 << 20]);

        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => store.Streams.SaveSnapshotAsync($"a{i}", snapshot)));

        Assert.Equal(60 * 4, steps);
    }

    private static PluginStore Store(
        Plugins plugins, Func<Func<Task<StreamResult>>, Task<StreamResult>> intercept, TimeSpan? timeout = null)
    {
        ActorSystem system = plugins.System;
        PluginSettings settings =
            PluginSettings.From(system, plugins.JournalId) with { CallTimeout = timeout ?? Plugins.Timeout };
        StreamTransport real =
            ((IMemberDatabase)HarmonyDb.Connect(system).WithTimeout(Plugins.Timeout)).StreamTransport;
        StreamTransport faulty =
            real with { Write = (command, ticket, token) => intercept(() => real.Write(command, ticket, token)) };
        return new PluginStore(system, settings, _ => new EventStreams(faulty, settings.JournalName));
    }

    private static async Task WriteAsync(PluginStore store, AtomicWrite write)
    {
        var call = new WriteCall([write], store);
        Assert.Null(
            await store.CallAsync("write", write.PersistenceId, streams => call.StoreAsync(streams, default), default));
    }
}
