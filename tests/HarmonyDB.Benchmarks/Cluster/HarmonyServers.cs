using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>Three <c>harmony start</c>, with default settings unless others are asked for.</summary>
internal sealed class HarmonyServers : IServerCluster
{
    private readonly ClusterProcesses _processes;

    /// <summary>Chooses ports; nothing runs before <see cref="StartAsync"/>.</summary>
    /// <param name="options">What is not as usual.</param>
    public HarmonyServers(ClusterProcessesOptions? options = null)
    {
        _processes = new ClusterProcesses(options ?? new ClusterProcessesOptions());
        Nodes = _processes.Nodes;
    }

    /// <inheritdoc/>
    public string Name => "HarmonyDB";

    /// <inheritdoc/>
    public Uri Endpoint { get; private set; } = new("http://127.0.0.1");

    /// <summary>The nodes that the cluster began with.</summary>
    public IReadOnlyList<NodeProcess> Nodes { get; }

    /// <summary>The same, to be asked and joined.</summary>
    public ClusterProcesses Processes => _processes;

    /// <inheritdoc/>
    public TimeSpan ProcessorTime =>
        Nodes.Aggregate(TimeSpan.Zero, (sum, node) => sum + ProcessTimes.Used(node.ProcessId));

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _processes.StartAsync(cancellationToken);
        Endpoint = (await _processes.LeaderAsync(Nodes, cancellationToken)).Endpoint;
    }

    /// <inheritdoc/>
    public void Pause() => ProcessTimes.Signal("STOP", Nodes.Select(n => n.ProcessId));

    /// <inheritdoc/>
    public async Task ResumeAsync(CancellationToken cancellationToken)
    {
        ProcessTimes.Signal("CONT", Nodes.Select(n => n.ProcessId));
        Endpoint = (await _processes.LeaderAsync(Nodes, cancellationToken)).Endpoint;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _processes.DisposeAsync();
}
