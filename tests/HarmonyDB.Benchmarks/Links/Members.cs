using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>A new database of three <see cref="MemberNode"/> processes, each on its own host.</summary>
internal sealed class Members : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly CallerProcess[] _nodes;

    /// <summary>Starts the processes, with settings relative to the section <c>harmony</c>.</summary>
    public Members(Zones zones, string settings, CancellationToken cancellationToken)
    {
        int port = FreePorts.Take(1)[0];
        int[] hosts = [.. Enumerable.Range(0, Zones.Servers)];
        string addresses = string.Join(',', hosts.Select(host => $"{zones.Network.PeerAddress(host)}:{port}"));
        string[] shared = [MemberNode.Verb, "--of", addresses, "--hocon", settings];
        _nodes = Array.ConvertAll(hosts, host => new CallerProcess(
            zones, host, [.. shared, "--member", $"{host}", "--dir", _folder.File($"{host}")], cancellationToken));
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
