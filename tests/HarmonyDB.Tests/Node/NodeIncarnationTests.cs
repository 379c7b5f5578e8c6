using Akka.Actor;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Node;
using Xunit;

namespace HarmonyDB.Tests.Node;

public sealed class NodeIncarnationTests : TestKit
{
    private const int RequestsMaximum = 1000;
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(30);

    private readonly NodeIncarnation _incarnation = new(RequestsMaximum);

    public NodeIncarnationTests()
        : base(TestSettings.ForActors)
    {
    }

    [Fact]
    public void TellWatch_BeforeTheActorsAreThere_KeepsTheOrder()
    {
        const int Messages = 200;
        for (int i = 0; i < Messages; i++)
        {
            _incarnation.TellWatch(i);
        }

        _incarnation.Started(Actors(ActorRefs.Nobody, TestActor));
        _incarnation.TellWatch(Messages);
        for (int i = 0; i <= Messages; i++)
        {
            ExpectMsg(i);
        }
    }

    [Fact]
    public async Task ActorsAsync_TooManyBeforeTheyAreThere_IsRefusedAtOnce()
    {
        using var cancellation = new CancellationTokenSource();
        Task<NodeActors> cancelled = _incarnation.ActorsAsync(WaitLimit, cancellation.Token).AsTask();
        for (int i = 1; i < RequestsMaximum; i++)
        {
            _ = _incarnation.ActorsAsync(WaitLimit, default).AsTask();
        }

        await Assert.ThrowsAsync<TooManyRequestsException>(
            () => _incarnation.ActorsAsync(TimeSpan.Zero, default).AsTask());
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(WaitLimit));
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => _incarnation.ActorsAsync(TimeSpan.Zero, default).AsTask());
    }

    [Fact]
    public void StopServing_WhatIsUnderWayEndsAtOnceAndMayBeAskedForAgainUntilTheNodeHasStopped()
    {
        _incarnation.StopServing();
        Assert.True(_incarnation.FoundCorrupt.IsCancellationRequested);
        Assert.False(_incarnation.Ended.IsCancellationRequested);
        Assert.IsType<RequestTimeoutException>(_incarnation.EndedError());

        _incarnation.End(new NodeStoppedException("It has."));
        Assert.IsType<NodeStoppedException>(_incarnation.EndedError());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Succeed_CallersMayAskAgainAfterItsEnd()
    {
        _incarnation.BeginRebuild();
        Assert.True(_incarnation.FoundCorrupt.IsCancellationRequested);
        _incarnation.End(new NodeStoppedException("It has."));
        Assert.IsType<RequestTimeoutException>(_incarnation.EndedError());
    }

    private static NodeActors Actors(IActorRef client, IActorRef watch) =>
        new(new PartRefs(ActorRefs.Nobody, ActorRefs.Nobody, ActorRefs.Nobody, client, ActorRefs.Nobody), watch);
}
