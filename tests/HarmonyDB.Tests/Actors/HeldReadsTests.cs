using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>A read that arrives while a ReadIndex request is in flight.</summary>
public sealed class HeldReadsTests : ClientScenario
{
    private readonly Task _first;
    private readonly Task _held;
    private readonly ulong _request;

    public HeldReadsTests()
        : base("")
    {
        Gateway.Connect(Client);
        Lead();
        _first = Gateway.ReadIndexAsync(Timeout, default).AsTask();
        _request = Raft.ExpectMsg<AskReadIndex>().RequestId;
        _held = Gateway.ReadIndexAsync(Timeout, default).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task Read_NeedsARequestOfItsOwn()
    {
        Raft.Send(Client, new CompleteReadEffect(_request, true));
        ulong next = Raft.ExpectMsg<AskReadIndex>().RequestId;
        await _first;
        Assert.False(_held.IsCompleted);

        Raft.Send(Client, new CompleteReadEffect(next, true));
        await _held;
    }

    [Fact]
    public async Task Read_WithoutAnyResponse_TimesOut()
    {
        Pass(TimeSpan.Zero);
        Pass(Timeout);

        await Assert.ThrowsAsync<RequestTimeoutException>(() => _held);
    }

    [Fact]
    public async Task Read_WhenTheActorStops_Fails()
    {
        Sys.Stop(Client);

        await Assert.ThrowsAsync<NodeStoppedException>(() => _held);
    }
}
