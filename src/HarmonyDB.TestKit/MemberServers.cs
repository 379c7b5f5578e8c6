using System.Collections.Concurrent;
using HarmonyDB.Server;

namespace HarmonyDB.Testing;

/// <summary>The gRPC servers of a cluster's members, and the ways of its connected nodes to them.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class MemberServers(ClusterLayout layout, TestNetwork network) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<(string Member, string? Database), HarmonyServer> _servers = new();
    private readonly ConcurrentDictionary<(string Node, string Member, string? Database), Lazy<ServerRelay>> _relays =
        new();

    /// <summary>A node's string. Its endpoints stay the same when the members restart.</summary>
    public string ConnectionStringOf(string node, string? database) =>
        $"Endpoints={string.Join(',', layout.MembersOf(database).Select(member => UrlOf(node, member, database)))}";

    /// <summary>Serves a database of a node, if the node holds its data.</summary>
    public async Task StartAsync(TestNode node, string? database)
    {
        if (HarmonyDb.Connect(node.System, database) is HarmonyDb member)
        {
            var options = new HarmonyServerOptions
            {
                Port = 0,
                Auth = member.Settings.All.Server.Auth,
                MaxRequestBytes = member.Settings.All.Limits.RequestBytesMaximum,
            };
            _servers[(node.Name, database)] = await HarmonyServer.StartAsync(member, options).ConfigureAwait(false);
        }
    }

    /// <summary>Stops a node's servers. Unless that is graceful, their calls are aborted.</summary>
    public async Task StopAsync(string node, bool isGraceful)
    {
        foreach (var key in _servers.Keys.Where(key => key.Member == node))
        {
            if (_servers.TryRemove(key, out HarmonyServer? server))
            {
                await server.StopAsync(new CancellationToken(canceled: !isGraceful)).ConfigureAwait(false);
                await server.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_relays.Values.Select(relay => relay.Value.DisposeAsync().AsTask())).ConfigureAwait(false);
        await Task.WhenAll(_servers.Keys.Select(key => StopAsync(key.Member, isGraceful: false))).ConfigureAwait(false);
    }

    private string UrlOf(string node, string member, string? database) =>
        _relays.GetOrAdd((node, member, database), _ => new(() => new ServerRelay(
            network,
            layout.PortOf(node),
            layout.PortOf(member),
            () => _servers.GetValueOrDefault((member, database))?.Endpoint))).Value.Url;
}
