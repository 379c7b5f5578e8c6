using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>The processes of one new database, each a <see cref="JournalNode"/>, and their directories.</summary>
internal sealed class JournalCluster(string parent, Network network, CancellationToken cancellationToken) : IDisposable
{
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(3);

    public string Root { get; } =
        Directory.CreateDirectory(Path.Combine(parent, $"harmony-journal-{Guid.NewGuid():N}")).FullName;

    /// <summary>The program of its processes: this one, or a copy with the libraries of another build.</summary>
    public string Program { get; init; } = typeof(JournalNode).Assembly.Location;

    public List<LineProcess> Nodes { get; } = [];

    /// <summary>The nodes, as the hosts of loads.</summary>
    public LoadHost[] Hosts => [.. Nodes.Select(node => (LoadHost)node.MeasureAsync)];

    public string DirectoryOf(int node) => Path.Combine(Root, $"n{node}");

    public string AddressOf(int node) => $"127.0.0.1:{_ports[node]}";

    /// <summary>Starts the nodes, or starts them again, and waits until they serve.</summary>
    public Task StartAsync(int nodes, MemoryLimit? limit = null, string hocon = "")
    {
        Nodes.AddRange(Enumerable.Range(0, nodes).Select(i => Start(i, nodes, "--cgroup", limit?.Path ?? "", hocon)));
        return Task.WhenAll(Nodes.Select(node => node.AskAsync("ready")));
    }

    /// <summary>Adds a learner with an empty directory.</summary>
    public async Task<LineProcess> JoinAsync()
    {
        await Nodes[0].AskAsync($"add {AddressOf(Nodes.Count)}");
        Nodes.Add(Start(Nodes.Count, Nodes.Count + 1, "--join", "on"));
        return Nodes[^1];
    }

    /// <summary>Stops all nodes gracefully.</summary>
    public async Task StopAsync()
    {
        Nodes.ForEach(node => node.Stop());
        await Task.WhenAll(Nodes.Select(node => node.EndedAsync()));
        Kill();
    }

    /// <summary>Kills all nodes.</summary>
    public void Kill()
    {
        Nodes.ForEach(node => node.Dispose());
        Nodes.Clear();
    }

    public void Dispose()
    {
        Kill();
        Directory.Delete(Root, recursive: true);
    }

    private LineProcess Start(int node, int members, string option, string value, string hocon = "") => new(
        cancellationToken,
        Program, JournalNode.Verb, "--member", $"{node}", "--dir", DirectoryOf(node),
        "--ports", string.Join(',', _ports.Take(members)), "--hocon", network.Hocon + hocon, option, value);
}
