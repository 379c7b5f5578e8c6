using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster.Bare;

/// <summary>Three <see cref="BareNode"/>s, on a runtime that is set as <c>harmony</c>'s.</summary>
internal sealed class BareServers : IServerCluster
{
    private const int Members = 3;
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ServerProcesses _processes = new("bare");
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(1 + Members);

    /// <inheritdoc/>
    public string Name => "bare";

    /// <inheritdoc/>
    public Uri Endpoint => new($"http://127.0.0.1:{_ports[0]}");

    /// <inheritdoc/>
    public TimeSpan ProcessorTime => _processes.ProcessorTime;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        for (var member = 0; member < Members; member++)
        {
            _processes.Start(
                [
                    "env", "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS=1",
                    "dotnet",
                    "exec",
                    "--runtimeconfig",
                    Path.Combine(AppContext.BaseDirectory, "harmony.runtimeconfig.json"),
                    typeof(BareNode).Assembly.Location,
                    BareNode.Verb, "--member", $"{member}", "--ports", string.Join(',', _ports), "--dir",
                    _processes.Folder,
                ]);
        }

        for (var waited = Stopwatch.StartNew();
            !await ListensAsync(cancellationToken);
            await Task.Delay(PollInterval, cancellationToken))
        {
            if (waited.Elapsed > ReadyTimeout)
            {
                throw new TimeoutException("The bare servers did not start.");
            }
        }
    }

    /// <inheritdoc/>
    public void Pause() => _processes.Signal("STOP");

    /// <inheritdoc/>
    public Task ResumeAsync(CancellationToken cancellationToken)
    {
        _processes.Signal("CONT");
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _processes.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<bool> ListensAsync(CancellationToken cancellationToken)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, Endpoint.Port, cancellationToken);
            return true;
        }
        catch (SocketException)
        {
            // Not up yet: asked again until the deadline.
            return false;
        }
    }
}
