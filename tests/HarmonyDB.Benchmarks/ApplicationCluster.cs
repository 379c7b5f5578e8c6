using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks;

/// <summary>The processes of one new database, which each run a verb, and their directories.</summary>
internal sealed class ApplicationCluster : IDisposable
{
    private readonly string _verb;
    private readonly IReadOnlyList<int> _ports;
    private readonly string _root;
    private readonly string _hocon;
    private readonly CancellationToken _cancellationToken;

    public ApplicationCluster(
        string verb, int nodes, string parent, Network network, CancellationToken cancellationToken)
    {
        _verb = verb;
        _ports = FreePorts.Take(nodes);
        _root = Directory.CreateDirectory(Path.Combine(parent, $"harmony-{verb}-{Guid.NewGuid():N}")).FullName;
        _hocon = network.Section;
        _cancellationToken = cancellationToken;
        Nodes = [.. Enumerable.Range(0, nodes).Select(Start)];
    }

    public LineProcess[] Nodes { get; }

    public LoadHost[] Hosts => [.. Nodes.Select(node => (LoadHost)node.MeasureAsync)];

    /// <summary>The node that a projection's status names as its owner.</summary>
    public int IndexOf(string owner) => _ports.Select(port => $"127.0.0.1:{port}").ToList().IndexOf(owner);

    public Task<string[]> AskAllAsync(string command) => Task.WhenAll(Nodes.Select(node => node.AskAsync(command)));

    /// <summary>Kills a node if it still runs, and starts it again.</summary>
    public LineProcess Restart(int node)
    {
        Nodes[node].Dispose();
        return Nodes[node] = Start(node);
    }

    public void Dispose()
    {
        Array.ForEach(Nodes, node => node.Dispose());
        Directory.Delete(_root, recursive: true);
    }

    private LineProcess Start(int node) => new(
        _cancellationToken,
        typeof(ApplicationCluster).Assembly.Location, _verb, "--hocon", _hocon,
        "--member", $"{node}", "--ports", string.Join(',', _ports), "--dir", Path.Combine(_root, $"{node}"));
}
