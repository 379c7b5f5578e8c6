using System.Diagnostics;
using System.IO.Pipelines;
using Google.Protobuf;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>How fast connections are read while many calls are worked on.</summary>
public sealed class RequestPacerTests : ServerFixture
{
    private readonly ManualTimers _time = new();
    private readonly Stack<RequestPacer.ActiveCall> _calls = new();
    private int _queuedCalls;

    private protected override HarmonyServerOptions Options { get; } = new() { Port = 0, MaxUnpacedCalls = 1 };

    [Fact]
    public async Task S22_ManyCallsAreWorkedOn_ConnectionsTakeTurnsAsCallsEnd()
    {
        var pacer = Crowded(calls: 32);
        var first = pacer.WaitAsync();
        var second = pacer.WaitAsync();

        // It is an overload: an eighth as many are worked on.
        End(28);
        Assert.False(first.IsCompleted);

        End(1);
        Assert.True(await first.WaitAsync(WaitLimit));
        Assert.False(second.IsCompleted);
        Assert.True(pacer.IsToWait(), "The first one would come before the second again.");

        End(1);
        Assert.True(await second.WaitAsync(WaitLimit));
        Assert.False(pacer.IsToWait());
    }

    [Fact]
    public async Task OverloadIsOver_ManyAreWorkedOnAgain()
    {
        var pacer = Crowded(calls: 32);
        End(16);
        Assert.True(pacer.IsToWait());
        for (var second = 0; second < 4; second++)
        {
            var turn = pacer.WaitAsync();
            _time.Ring(26);
            Assert.Equal(second == 3, await turn.WaitAsync(WaitLimit));
        }

        Assert.False(pacer.IsToWait());
        Begin(pacer, 15);
        Assert.False(pacer.IsToWait());
        Begin(pacer, 1);
        Assert.True(pacer.IsToWait());
    }

    [Fact]
    public void LargeMessages_CountAsSeveralCalls()
    {
        var pacer = new RequestPacer(4, _time, () => 0);
        using (new RequestPacer.ActiveCall(pacer, (48 * 1024) - 1))
        {
            Assert.False(pacer.IsToWait());
        }

        using (new RequestPacer.ActiveCall(pacer, 48 * 1024))
        {
            Assert.True(pacer.IsToWait());
        }

        Assert.False(pacer.IsToWait());
    }

    [Fact]
    public async Task OtherWorkOfTheThreadPoolIsDone_AllGoOnThoughNoCallEnds()
    {
        var pacer = Crowded(calls: 32);
        _queuedCalls = 3;
        var waiting = Enumerable.Range(0, 5).Select(_ => pacer.WaitAsync()).ToList();
        End(30);
        _time.Ring(1);
        Assert.DoesNotContain(waiting, turn => turn.IsCompleted);
        _queuedCalls = 0;
        _time.Ring(1);
        Assert.All(await Task.WhenAll(waiting).WaitAsync(WaitLimit), Assert.True);
        Assert.False(_time.IsSet);
    }

    [Fact]
    public async Task NoCallEnds_WaitsNoLongerThanThePause()
    {
        var turn = Crowded(calls: 4).WaitAsync();
        _time.Ring(25);
        Assert.False(turn.IsCompleted);
        _time.Ring(1);
        Assert.False(await turn.WaitAsync(WaitLimit));
        Assert.False(_time.IsSet);
    }

    [Fact]
    public async Task Transport_MuchIsWaiting_IsReadWhenItsTurnComes()
    {
        var pacer = Crowded(calls: 1);
        var transport = await ArrivedAsync(PacedTransport.PacedBytesMin, pacer);
        var read = transport.Input.ReadAsync().AsTask();
        Assert.False(read.IsCompleted);
        End(1);
        Assert.Equal(PacedTransport.PacedBytesMin, (await read.WaitAsync(WaitLimit)).Buffer.Length);
    }

    [Fact]
    public async Task Transport_LittleIsWaiting_IsReadAtOnce()
    {
        var transport = await ArrivedAsync(PacedTransport.PacedBytesMin - 1, Crowded(calls: 1));
        Assert.True(transport.Input.ReadAsync().IsCompleted);
    }

    [Fact]
    public async Task Transport_TurnDoesNotCome_SomeReadsWaitNoMore()
    {
        var transport = await ArrivedAsync(PacedTransport.PacedBytesMin, Crowded(calls: 1));
        var read = transport.Input.ReadAsync().AsTask();
        _time.Ring(26);
        transport.Input.AdvanceTo((await read.WaitAsync(WaitLimit)).Buffer.Start);
        Assert.True(transport.Input.ReadAsync().IsCompleted);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task CallHangs_LargeOnesWaitForTheirTurnAndGetThrough()
    {
        var gate = new TaskCompletionSource();
        Database.Wait = gate.Task.WaitAsync;
        var hanging = Client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") });
        await UntilAsync(() => Database.Requests == 1);
        Database.Wait = _ => Task.CompletedTask;
        var clock = Stopwatch.StartNew();
        await Client.PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[512 * 1024]) })
                .WaitAsync(WaitLimit);

        // However slow the machine is, no turn came before the pause was over.
        Assert.True(clock.Elapsed > RequestPacer.PauseMax / 2, $"It was read at once: {clock.Elapsed}");
        gate.SetResult();
        await hanging.WaitAsync(WaitLimit);
    }

    private static async Task<PacedTransport> ArrivedAsync(int bytes, RequestPacer pacer)
    {
        var arriving = new Pipe();
        await arriving.Writer.WriteAsync(new byte[bytes]);
        return new PacedTransport(new Duplex(arriving.Reader, new Pipe().Writer), pacer);
    }

    private RequestPacer Crowded(int calls)
    {
        var pacer = new RequestPacer(calls, _time, () => _queuedCalls);
        Assert.False(pacer.IsToWait());
        Begin(pacer, calls);
        Assert.True(pacer.IsToWait());
        return pacer;
    }

    private void Begin(RequestPacer pacer, int calls)
    {
        for (; calls > 0; calls--)
        {
            _calls.Push(new RequestPacer.ActiveCall(pacer));
        }
    }

    private void End(int calls)
    {
        for (; calls > 0; calls--)
        {
            _calls.Pop().Dispose();
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
