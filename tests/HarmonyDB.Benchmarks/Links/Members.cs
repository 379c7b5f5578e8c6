using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>A new database of three <see cref="MemberNode"/> processes, in zones or else on loopback.</summary>
internal sealed class Members : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Func<int, CallerProcess> _start;
    private readonly CallerProcess[] _nodes;

    /// <summary>Starts the processes, with settings relative to the section <c>harmony</c>.</summary>
    public Members(Zones? zones, string settings, CancellationToken cancellationToken)
    {
        var ports = FreePorts.Take(Zones.Servers);
        int[] hosts = [.. Enumerable.Range(0, Zones.Servers)];
        string addresses = string.Join(
            ',', hosts.Select(host => $"{zones?.Network.PeerAddress(host) ?? "127.0.0.1"}:{ports[host]}"));
        string[] shared = [MemberNode.Verb, "--of", addresses, "--hocon", settings];
        _start = host => new CallerProcess(
            zones, host, [.. shared, "--member", $"{host}", "--dir", _folder.File($"{host}")], cancellationToken);
        _nodes = [.. hosts.Select(_start)];
    }

    /// <summary>Runs a query on a node.</summary>
    public Task<double> MeasureAsync(int host, string query) => _nodes[host].MeasureAsync(query);

    /// <summary>Replaces a node's process, and waits until all serve.</summary>
    public Task RestartAsync(int host)
    {
        _nodes[host].Dispose();
        _nodes[host] = _start(host);
        return ReadyAsync();
    }

    /// <summary>Waits until all nodes serve.</summary>
    public Task ReadyAsync() => LeaderTermsAsync();

    /// <summary>Runs a load on the nodes, of which the first is the leader.</summary>
    public Task<T> RunAsync<T>(Func<CallerProcess[], Task<T>> load) =>
        Roles.HoldAsync(LeaderTermsAsync, leader => load([.. _nodes[leader..], .. _nodes[..leader]]));

    public void Dispose()
    {
        Array.ForEach(_nodes, node => node.Dispose());
        _folder.Dispose();
    }

    private Task<long[]> LeaderTermsAsync() => Task.WhenAll(_nodes.Select(node => node.QueryAsync("leader-term")));
}
