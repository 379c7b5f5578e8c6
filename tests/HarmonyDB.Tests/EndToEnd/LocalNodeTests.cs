using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Node;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node alone, without what callers have of it.</summary>
public sealed class LocalNodeTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 90_000;
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    private readonly TemporaryFolder _folder = new();
    private readonly StallingLoggerProvider _reopening = new("Recovery");
    private ActorSystem _system = null!;
    private LocalNode _node = null!;

    public Task InitializeAsync()
    {
        Config config = HarmonyConfig.ForActorSystem(ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(_folder.File("n1"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
              log.segment-bytes = 4MiB
            }
            """));
        _system = ActorSystem.Create("harmony", config);
        _node = LocalNode.Start((ExtendedActorSystem)_system, _reopening);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        _reopening.Dispose();
        await _node.StopAsync(WaitLimit);
        await _system.Terminate().WaitAsync(WaitLimit);
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Stop_WhatPartsAreBusyWithForLong_IsGivenUpBeforeTheyStop()
    {
        bool? hasStopped = null;
        using CancellationTokenRegistration _ =
            _node.Incarnation.Stopping.Register(() => hasStopped = _node.Completion.IsCompleted);
        NodeStopReason reason = await _node.StopAsync(WaitLimit);
        Assert.Equal((false, false), (hasStopped, reason.Failed));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Stop_TakesTooLong_IsToldAsThatAndNotAsACancellation()
    {
        var supervisor = (IInternalActorRef)await _system.ActorSelection("/user/harmony").ResolveOne(WaitLimit);
        supervisor.Suspend();
        Exception? failure = await Record.ExceptionAsync(() => _node.StopAsync(TimeSpan.Zero));
        supervisor.Resume();

        Assert.IsType<TimeoutException>(failure);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Stop_FolderIsBeingOpenedAnewForTooLong_IsToldToo()
    {
        _system.ActorSelection("/user/harmony")
            .Tell(new PartFailed("The state is wrong", new StateDivergedException("It is a test.")));
        await _reopening.HasBegun;
        await Assert.ThrowsAsync<TimeoutException>(() => _node.StopAsync(TimeSpan.FromSeconds(1)));
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Scan_NodeStopsMeanwhile_HasNoResult(bool isAskedTo)
    {
        // The next node writes to the same file.
        NodeMaintenance maintenance = Maintenance();
        await using IAsyncEnumerator<SnapshotPart> snapshot = maintenance.SnapshotAsync(default).GetAsyncEnumerator();
        Assert.True(await snapshot.MoveNextAsync());
        if (isAskedTo)
        {
            _node.Incarnation.Stop();
            await Assert.ThrowsAsync<NodeStoppedException>(() => maintenance.HashKeyspaceAsync(0, default));
        }
        else
        {
            _system.ActorSelection("/user/harmony").Tell(PoisonPill.Instance);
            await _node.Completion;
        }

        await Assert.ThrowsAsync<NodeStoppedException>(async () => await snapshot.MoveNextAsync());
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Freshness_EitherClockPassesTheBoundDuringTheProof_IsNotCurrent(bool isMonotonic)
    {
        var clocks = new SteppingClocks(isMonotonic, _node.Settings.Raft.MaxReadStaleness);
        var freshness = new StoreFreshness(_node, clocks);
        NodeActors actors = await _node.Incarnation.Actors;
        await _node.Gateway.ReadIndexAsync(WaitLimit, default);
        _node.Gateway.Suspend();

        Task proving = freshness.ConfirmAsync(WaitLimit, mayDivert: false, default);
        clocks.HasStepped = true;
        _node.Gateway.Connect(actors.Parts.Client);
        await proving;

        Assert.False(freshness.IsCurrent);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Freshness_IsRenewedWithoutReads_AndEndsWithADivergence()
    {
        var time = new FakeTimeProvider();
        var freshness = new StoreFreshness(_node, time);
        Assert.False(freshness.IsCurrent);
        await freshness.ConfirmAsync(WaitLimit, mayDivert: false, default);
        Assert.True(freshness.IsCurrent);

        time.Advance(_node.Settings.Raft.MaxReadStaleness);
        await Poll.UntilAsync("it is renewed", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(50));
            return freshness.IsCurrent;
        });

        _node.Fail(new PartFailed("The state is wrong", new StateDivergedException("It is a test.")));
        await _reopening.HasBegun;
        Assert.False(freshness.IsCurrent);
    }

    [Fact]
    public void Read_NodeStopsMeanwhile_HasNoResult() => Assert.Throws<NodeStoppedException>(() => _node.Read(_ =>
    {
        _node.Incarnation.Stop();
        return 0;
    }));

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task LeaseRead_PausesDelegatedCommits_ForTenSeconds()
    {
        await _node.Barrier.ConfirmAsync(WaitLimit, default);
        TimeSpan before = _node.Clock();
        Assert.False(_node.LeaseReads.AreInUse(before));

        // Otherwise a lone voter's read needs no lease.
        _node.Barrier.NoteRemoteResponse();
        await new HarmonyDb(_node).GetAsync("a"u8.ToArray(), ReadConsistency.Lease);

        Assert.True(_node.LeaseReads.AreInUse(before + TimeSpan.FromSeconds(9)));
        Assert.False(_node.LeaseReads.AreInUse(_node.Clock() + TimeSpan.FromSeconds(10)));
    }

    [Fact]
    public async Task ReadOfOneKey_NodeStopsMeanwhile_HasNoResult()
    {
        var reads = new HarmonyDb(_node);
        await Assert.ThrowsAsync<NodeStoppedException>(async () => await reads.ReadAsync(
            "a"u8.ToArray(),
            _node.Incarnation,
            static (_, life) =>
            {
                life.Stop();
                return 0;
            },
            ReadConsistency.Serializable,
            default));
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ReadOfARange_NodeStopsMeanwhile_GoesNoFurtherAndHasNoResult(bool wantsNext)
    {
        int seen = 0;
        await Assert.ThrowsAsync<NodeStoppedException>(() => ReadTwoKeysAsync(() =>
        {
            seen++;
            _node.Incarnation.Stop();
            return wantsNext;
        }));
        Assert.Equal(1, seen);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task ReadOfARange_CallersOwnStoreIsDamaged_IsNotTakenForTheNodes()
    {
        await Assert.ThrowsAsync<StoreDamagedException>(
            () => ReadTwoKeysAsync(() => throw new StoreDamagedException("other.hdb", new PageId(7), "It is a test.")));
        await ReadTwoKeysAsync(() => true);
    }

    [Fact]
    public void Read_MeetsWhatTheNextNodeWrote_SaysThatTheNodeHasStopped() =>
        Assert.Throws<NodeStoppedException>(() => _node.Read<int>(_ =>
        {
            _node.Incarnation.End(new NodeStoppedException("It is a test."));
            throw new KeyspaceCorruptException("It is of another transaction.");
        }));

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Snapshot_CannotBegin_KeepsNothingOfTheStore()
    {
        // As when a snapshot of the leader's takes the store's place just then.
        var maintenance = new NodeMaintenance(_node, _ => throw new ObjectDisposedException("the store"));
        await Assert.ThrowsAsync<NodeStoppedException>(
            async () => await maintenance.SnapshotAsync(default).GetAsyncEnumerator().MoveNextAsync());
        Assert.DoesNotContain(_node.Files.ReadStatistics().Readers, r => r.Name == "snapshot");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Snapshot_AbandonedWithoutBeingDisposedOf_KeepsItsTurnForAsLongAsItsState()
    {
        const int AtATime = 8;
        var time = new ManualTimers();
        NodeMaintenance maintenance = Maintenance(time);
        for (int i = 0; i < AtATime; i++)
        {
            Assert.True(await maintenance.SnapshotAsync(default).GetAsyncEnumerator().MoveNextAsync());
        }

        await Assert.ThrowsAsync<TooManyRequestsException>(
            async () => await maintenance.SnapshotAsync(default).GetAsyncEnumerator().MoveNextAsync());
        Assert.True(time.IsSet);
        time.Ring(1);
        Assert.True(await maintenance.SnapshotAsync(default).GetAsyncEnumerator().MoveNextAsync());
    }

    private NodeMaintenance Maintenance(TimeProvider? time = null) =>
        new(_node, revision => new ResponseHeader(1, 1, revision, 1), time);

    private async Task ReadTwoKeysAsync(Func<bool> read)
    {
        var options = new RequestOptions(WaitLimit, UsesSession: false);
        foreach (byte[] key in (byte[][])["a"u8.ToArray(), "b"u8.ToArray()])
        {
            await _node.Gateway.WriteAsync(
                new Command { Put = new PutRequest(key, default).ToCommand() }, options, default);
        }

        await new HarmonyDb(_node).ReadRangeAsync(
            "a"u8.ToArray(), RangeEnd.ToLastKey, read, static (_, read) => read(), ReadConsistency.Serializable,
            default);
    }

    /// <summary>Two clocks that are paused, except for one step of one of them. No timer fires.</summary>
    private sealed class SteppingClocks(bool isMonotonic, TimeSpan step) : FakeTimeProvider
    {
        public bool HasStepped { get; set; }

        public override long GetTimestamp() => HasStepped && isMonotonic ? step.Ticks : 0;

        public override DateTimeOffset GetUtcNow() => HasStepped && !isMonotonic ? Start + step : Start;
    }
}
