using HarmonyDB.Server.Connections;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Connection slots on a port with TLS, and their release.</summary>
public sealed class TlsConnectionLimitTests : IDisposable
{
    private readonly RecordingLogger _log = new();
    private readonly TlsConnectionLimit _limit;

    public TlsConnectionLimitTests()
    {
        _limit = new TlsConnectionLimit(1, _log);
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task S5_ConnectionEnds_ItsPlaceIsFreeHoweverItEnded()
    {
        var fault = new IOException("The peer is gone.");
        Task ConnectAsync(Func<Task> serve) =>
            _limit.AdmitHandshake(_limit.AdmitClient(_ => serve()))(new DefaultConnectionContext());
        await ConnectAsync(() => Task.CompletedTask);
        await Assert.ThrowsAsync<IOException>(() => ConnectAsync(() => Task.FromException(fault)));
        await Assert.ThrowsAsync<IOException>(() => ConnectAsync(() => throw fault));

        var end = new TaskCompletionSource();
        var served = ConnectAsync(() => end.Task);
        Assert.False(served.IsCompleted);
        Assert.Empty(_log.Lines);
        await ConnectAsync(() => throw new InvalidOperationException("It is served though there is no place."));
        Assert.Single(_log.Lines);
        end.SetResult();
        await served;
    }

    [Fact]
    public async Task S4_StrangersOverTheCap_TheOldestMakesWayAndNobodyElse()
    {
        var handshake = new TaskCompletionSource();
        var connections = Enumerable.Range(0, 3).Select(_ => new DefaultConnectionContext()).ToArray();
        var client = _limit.AdmitHandshake(_limit.AdmitClient(_ => handshake.Task))(connections[0]);
        var first = _limit.AdmitHandshake(_ => handshake.Task)(connections[1]);
        var second = _limit.AdmitHandshake(_ => handshake.Task)(connections[2]);

        var aborted = new TaskCompletionSource();
        await using var registration = connections[1].ConnectionClosed.Register(aborted.SetResult);
        await aborted.Task.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.False(connections[0].ConnectionClosed.IsCancellationRequested);
        Assert.False(connections[2].ConnectionClosed.IsCancellationRequested);
        handshake.SetResult();
        await Task.WhenAll(client, first, second);
    }
}
