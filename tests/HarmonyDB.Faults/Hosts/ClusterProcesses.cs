using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Testing;

/// <summary>
/// A cluster of node processes on this machine, over the loopback or a network of namespaces, in its own directory that
/// is deleted at the end.
/// </summary>
public sealed class ClusterProcesses : IAsyncDisposable
{
    private const string Loopback = "127.0.0.1";

    private const int MinPollMilliseconds = 20;
    private const int MaxPollMilliseconds = 200;

    private readonly ClusterProcessesOptions _options;
    private readonly string _folder;
    private readonly EtcdClient _observer;
    private readonly IReadOnlyList<int> _ports;
    private readonly List<NodeProcess> _joining = [];
    private readonly HashSet<NodeProcess> _mayEnd = [];

    /// <summary>Chooses ports and writes the configurations. Nothing runs before <see cref="StartAsync"/>.</summary>
    public ClusterProcesses(ClusterProcessesOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Nodes, 7);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            options.Nodes + options.JoiningNodes, options.Network?.Count ?? int.MaxValue, nameof(options));
        _options = options;
        _folder = Path.Combine(
            options.ParentFolder ?? Path.GetTempPath(), $"harmony-{Environment.ProcessId}-{Guid.NewGuid():N}");
        _ports = FreePorts.Take(2 * (options.Nodes + options.JoiningNodes));
        int[] all = [.. Enumerable.Range(0, options.Nodes)];
        Nodes = [.. all.Select(i => Prepare(i, joins: false, all))];
        _observer = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [.. Nodes.Select(node => node.Endpoint.ToString())],
            RequestTimeout = TimeSpan.FromSeconds(1),
            Tls = options.ClientTls is { } tls
                ? new() { TrustedCaFile = tls.TrustedCa, CertificateFile = tls.Certificate, KeyFile = tls.Key }
                : null,
            Credentials = options.Observer,
        });
    }

    /// <summary>The nodes, in the order of their names: n1, n2 …</summary>
    public IReadOnlyList<NodeProcess> Nodes { get; }

    /// <summary>All nodes that were prepared, those that joined later too, in the order of their names.</summary>
    public IEnumerable<NodeProcess> Prepared => Nodes.Concat(_joining);

    /// <summary>Starts every node and waits until they all follow one leader.</summary>
    /// <exception cref="TimeoutException">They did not; the message has what the nodes printed.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (var node in Nodes)
        {
            node.Start();
        }

        await LeaderAsync(Nodes, cancellationToken);
    }

    /// <summary>A client for some of the nodes. The caller disposes it.</summary>
    public static EtcdClient Client(TimeSpan requestTimeout, params ReadOnlySpan<NodeProcess> nodes)
    {
        var endpoints = new List<string>();
        foreach (var node in nodes)
        {
            endpoints.Add(node.Endpoint.ToString());
        }

        // These clients stand for etcd's, which have no session.
        var options =
            new EtcdClientOptions { Endpoints = endpoints, RequestTimeout = requestTimeout, UseSession = false };

        // With no other node to fail over to, a connect timeout shorter than the call's gains nothing.
        return new EtcdClient(nodes.Length == 1 ? options with { ConnectTimeout = requestTimeout } : options);
    }

    /// <summary>
    /// Waits until all given nodes name the same leader, and that leader is one of them and reports itself as leader.
    /// </summary>
    /// <exception cref="TimeoutException">
    /// They did not within <see cref="ClusterProcessesOptions.ReadyTimeout"/>.
    /// </exception>
    public async Task<NodeProcess> LeaderAsync(IReadOnlyList<NodeProcess> among, CancellationToken cancellationToken)
    {
        NodeProcess? leader = null;
        await WaitAsync($"{string.Join(", ", among.Select(n => n.Name))} follow one leader", async () =>
        {
            var statuses = await Task.WhenAll(among.Select(n => TryStatusAsync(n, cancellationToken)));
            if (statuses.Any(s => s is null || s.Leader == 0 || s.Leader != statuses[0]!.Leader
                || s.Header.RaftTerm != statuses[0]!.Header.RaftTerm))
            {
                return false;
            }

            var position = Array.FindIndex(statuses, s => s!.Header.MemberId == s.Leader);
            leader = position >= 0 ? among[position] : null;
            return leader is not null;
        }, cancellationToken);
        return leader!;
    }

    /// <summary>Waits until a node has applied a revision.</summary>
    /// <exception cref="TimeoutException">
    /// It did not within <see cref="ClusterProcessesOptions.ReadyTimeout"/>.
    /// </exception>
    public Task RevisionAppliedAsync(NodeProcess node, long revision, CancellationToken cancellationToken) => WaitAsync(
        $"{node.Name} has applied revision {revision.ToString(CultureInfo.InvariantCulture)}",
        async () => await TryStatusAsync(node, cancellationToken) is { } status && status.Header.Revision >= revision,
        cancellationToken);

    /// <summary>Gets a node's status; null if it does not respond.</summary>
    public async Task<StatusResponse?> TryStatusAsync(NodeProcess node, CancellationToken cancellationToken)
    {
        try
        {
            return await _observer.StatusAsync(node.Endpoint, cancellationToken);
        }
        catch (EtcdException)
        {
            // Not up yet, or just killed: the caller retries until its own deadline.
            return null;
        }
    }

    /// <summary>
    /// Prepares a node that joins once it is started; its raft address must have been added to the cluster by then.
    /// </summary>
    /// <param name="members">The peers in its configuration; they must be members by the time it starts.</param>
    /// <exception cref="InvalidOperationException">
    /// There were <see cref="ClusterProcessesOptions.JoiningNodes"/> already.
    /// </exception>
    public NodeProcess PrepareJoining(IReadOnlyList<NodeProcess> members)
    {
        if (_joining.Count == _options.JoiningNodes)
        {
            throw new InvalidOperationException($"Ports were taken for {_options.JoiningNodes} nodes that join.");
        }

        var position = _options.Nodes + _joining.Count;
        _joining.Add(Prepare(position, joins: true, [.. members.Select(PositionOf), position]));
        return _joining[^1];
    }

    /// <summary>Allows a node to exit from now on, because it was removed.</summary>
    public void MayEnd(NodeProcess node) => _mayEnd.Add(node);

    /// <summary>A node's index in name order, from 0.</summary>
    public static int PositionOf(NodeProcess node) => int.Parse(node.Name.AsSpan(1), CultureInfo.InvariantCulture) - 1;

    /// <summary>Where a node's remoting listens.</summary>
    public string RaftAddress(NodeProcess node) => RaftAddress(PositionOf(node));

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _observer.Dispose();
        foreach (var node in Nodes.Concat(_joining))
        {
            node.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    private async Task WaitAsync(string what, Func<Task<bool>> condition, CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            if (Nodes.FirstOrDefault(n => n.HasEnded && !_mayEnd.Contains(n)) is { } ended)
            {
                throw new InvalidOperationException(
                    $"{ended.Name} ended by itself while waiting until {what}. Its last words:\n{ended.LastOutput()}");
            }

            if (waited.Elapsed > _options.ReadyTimeout)
            {
                var outputs = Nodes.Select(n => $"--- {n.Name}\n{n.LastOutput()}");
                throw new TimeoutException(
                    $"Waited {waited.Elapsed.TotalSeconds:F0} s in vain until {what}.\n{string.Join('\n', outputs)}");
            }

            // Polls take CPU time from a node that starts, so they slow down. That adds at most 5% to a long wait.
            int pause = (int)Math.Clamp(waited.ElapsedMilliseconds / 20, MinPollMilliseconds, MaxPollMilliseconds);
            await Task.Delay(pause, cancellationToken);
        }
    }

    private string RaftAddress(int position) =>
        $"{_options.Network?.PeerAddress(position) ?? Loopback}:{_ports[2 * position]}";

    private string ClientUrl(int position) => $"{(_options.ClientTls is null ? "http" : "https")}://"
        + $"{_options.Network?.ClientAddress(position) ?? Loopback}:{_ports[(2 * position) + 1]}";

    private NodeProcess Prepare(int position, bool joins, IReadOnlyList<int> listed)
    {
        var name = $"n{position + 1}";
        var folder = Path.Combine(_folder, name);
        var dataFolder = _options.DataFolder?.Invoke(name) ?? Path.Combine(folder, "data");
        var configurationFile = Path.Combine(folder, "node.conf");
        var members = (_options.MembersFromAkkaCluster ? [position] : listed).Select(
            i => $$"""    { name = n{{i + 1}}, raft-address = "{{RaftAddress(i)}}", """
                + $$"""client-urls = ["{{ClientUrl(i)}}"] }""");
        string listenEverywhere = $"server.listen = \"0.0.0.0:{new Uri(ClientUrl(position)).Port}\"";
        Directory.CreateDirectory(folder);
        File.WriteAllText(configurationFile, $$"""
            harmony {
              name = {{name}}
              data-dir = {{HoconPath.Quote(dataFolder)}}
              cluster.join = {{(joins ? "on" : "off")}}
              cluster.members = [
            {{string.Join('\n', members)}}
              ]
              server.insecure = {{(_options.Network is null ? "off" : "on")}}
              {{(_options.ServesClientsAtPeerAddress ? listenEverywhere : "")}}
            }
            {{(_options.MembersFromAkkaCluster ? AkkaCluster() : "")}}
            {{ClientTls()}}
            {{_options.ExtraConfiguration}}

            """);
        string[] wrapper = [.. _options.Network?.Wrapper(position) ?? [], .. _options.Wrapper(folder)];
        return new NodeProcess(
            name, folder, dataFolder, new Uri(ClientUrl(position)), configurationFile, _options.ProgramFolder, wrapper);
    }

    private string ClientTls() => _options.ClientTls is not { } tls ? "" : $"""
        harmony.server.tls.cert-file = {HoconPath.Quote(tls.Certificate)}
        harmony.server.tls.key-file = {HoconPath.Quote(tls.Key)}
        """;

    // As in an application that already has a cluster. Failure detection is fast, so that the test would expose any
    // code that drops an unreachable member from the quorum.
    private string AkkaCluster() => $$"""
        harmony.cluster {
          members-from-akka-cluster = on
          expected-members = {{_options.Nodes}}
          replace-after = 1s
        }
        akka {
          actor.provider = cluster
          cluster {
            roles = [harmony]
            downing-provider-class = ""
            seed-nodes = [{{string.Join(", ", Enumerable.Range(0, _options.Nodes)
                .Select(i => $"\"akka.tcp://harmony@{RaftAddress(i)}\""))}}]
            seed-node-timeout = 1s
            retry-unsuccessful-join-after = 1s
          }
        }
        """;
}
