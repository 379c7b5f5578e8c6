using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Node;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Node;

public sealed class NodeIncarnationTests : TestKit
{
    private const int RequestsMaximum = 1000;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly NodeIncarnation _life = new(new ClientMailbox(RequestsMaximum, 1));
    private readonly TestProbe _client;

    public NodeIncarnationTests()
        : base(TestSettings.ForActors)
    {
        _client = CreateTestProbe("client");
    }

    [Fact]
    public void TellWatch_BeforeTheActorsAreThere_KeepsTheOrder()
    {
        const int Messages = 200;
        for (int i = 0; i < Messages; i++)
        {
            _life.TellWatch(i);
        }

        _life.Started(Actors(ActorRefs.Nobody, TestActor));
        _life.TellWatch(Messages);
        for (int i = 0; i <= Messages; i++)
        {
            ExpectMsg(i);
        }
    }

    [Fact]
    public async Task WriteAsync_BeforeTheActorsAreThere_KeepsTheOrderInWhichTheCallersBegan()
    {
        const int Writes = 200;
        List<Task<object?>> writes = [];

        // Every second one comes from an earlier life, which ended with them in any order.
        for (int i = 1; i < Writes; i += 2)
        {
            writes.Add(WriteAsync(i));
        }

        for (int i = Writes - 2; i >= 0; i -= 2)
        {
            writes.Add(WriteAsync(i));
        }

        _life.Started(Actors(_client, ActorRefs.Nobody));
        writes.Add(WriteAsync(Writes));
        for (int i = 0; i <= Writes; i++)
        {
            _client.ExpectMsg(i);
            _client.Reply(i);
        }

        Assert.Equal(Enumerable.Range(0, Writes + 1), (await Task.WhenAll(writes).WaitAsync(Patience)).Cast<int>().Order());
    }

    [Fact]
    public async Task WriteAsync_GivenUpBeforeTheActorsAreThere_IsNeverSent()
    {
        using var cancellation = new CancellationTokenSource();
        Task<object?> cancelled = WriteAsync(1, cancellationToken: cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Patience));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => WriteAsync(2, timeout: TimeSpan.Zero).WaitAsync(Patience));
        _life.Started(Actors(_client, ActorRefs.Nobody));
        Task<object?> last = WriteAsync(3);
        _client.ExpectMsg(3);
        _client.Reply("done");
        Assert.Equal("done", await last.WaitAsync(Patience));
    }

    [Fact]
    public async Task WriteAsync_TooManyBeforeTheActorsAreThere_IsRefusedAtOnce()
    {
        using var cancellation = new CancellationTokenSource();
        Task<object?> cancelled = WriteAsync(0, cancellationToken: cancellation.Token);
        for (int i = 1; i < RequestsMaximum; i++)
        {
            _ = WriteAsync(i);
        }

        await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(RequestsMaximum).WaitAsync(Patience));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Patience));
        _ = WriteAsync(RequestsMaximum);

        // Each has its place in the mailbox once.
        _life.Started(Actors(_client, ActorRefs.Nobody));
        Assert.Equal(Enumerable.Range(1, RequestsMaximum), _client.ReceiveN(RequestsMaximum).Cast<int>());
    }

    [Fact]
    public async Task ActorsAsync_TooManyBeforeTheyAreThere_IsRefusedAtOnce()
    {
        using var cancellation = new CancellationTokenSource();
        Task<NodeActors> cancelled = _life.ActorsAsync(Patience, cancellation.Token).AsTask();
        for (int i = 1; i < RequestsMaximum; i++)
        {
            _ = _life.ActorsAsync(Patience, default).AsTask();
        }

        await Assert.ThrowsAsync<TooManyRequestsException>(() => _life.ActorsAsync(TimeSpan.Zero, default).AsTask());
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Patience));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => _life.ActorsAsync(TimeSpan.Zero, default).AsTask());
    }

    [Fact]
    public async Task WriteAsync_ReadsWaitForTheActors_HasAPlaceAllTheSame()
    {
        for (int i = 0; i < RequestsMaximum; i++)
        {
            _ = _life.ActorsAsync(Patience, default).AsTask();
        }

        Task<object?> write = WriteAsync(1);
        _life.Started(Actors(_client, ActorRefs.Nobody));
        _client.ExpectMsg(1);
        _client.Reply("done");
        Assert.Equal("done", await write.WaitAsync(Patience));
    }

    [Fact]
    public async Task WriteAsync_TheLifeEndsWithoutActors_IsToldWhy()
    {
        Task<object?> early = WriteAsync(1);
        _life.End(new NodeStoppedException("It has."));
        await Assert.ThrowsAsync<NodeStoppedException>(() => early.WaitAsync(Patience));
        await Assert.ThrowsAsync<NodeStoppedException>(() => WriteAsync(2).WaitAsync(Patience));
    }

    [Fact]
    public void StopServing_WhatIsUnderWayEndsAtOnceAndMayBeAskedForAgainUntilTheNodeHasStopped()
    {
        _life.StopServing();
        Assert.True(_life.FoundCorrupt.IsCancellationRequested);
        Assert.False(_life.Ended.IsCancellationRequested);
        Assert.IsType<RequestTimeoutException>(_life.IsOver());

        _life.End(new NodeStoppedException("It has."));
        Assert.IsType<NodeStoppedException>(_life.IsOver());
    }

    [Fact]
    public void Succeed_CallersMayAskAgainAfterItsEnd()
    {
        _life.Succeed();
        Assert.True(_life.FoundCorrupt.IsCancellationRequested);
        _life.End(new NodeStoppedException("It has."));
        Assert.IsType<RequestTimeoutException>(_life.IsOver());
    }

    private static NodeActors Actors(IActorRef client, IActorRef watch) =>
        new(new PartRefs(ActorRefs.Nobody, ActorRefs.Nobody, ActorRefs.Nobody, client, ActorRefs.Nobody), watch);

    private async Task<object?> WriteAsync(int began, TimeSpan? timeout = null, CancellationToken cancellationToken = default) => await _life.WriteAsync(
        began,
        0,
        (Life: _life, began),
        static (state, actors) => state.Life.Calls.AskAsync(actors.Parts.Client, state.began, 0, Patience, mayHaveHappened: true, default),
        timeout ?? Patience,
        cancellationToken);
}
