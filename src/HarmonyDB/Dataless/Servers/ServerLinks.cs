using HarmonyDB.Messages;
using HarmonyDB.Server.Client;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Dataless;

/// <summary>The links to the servers of a connection string: looks for the leader, and reports outages.</summary>
/// <remarks>What takes channels is for <see cref="RemoteClientActor"/>'s thread. The rest is thread-safe.</remarks>
internal sealed class ServerLinks
{
    // In keep-alives. The least is longer than an election.
    private const int MinSearchPause = 6;
    private const int MaxSearchPause = 48;
    private const int TicksUntilWarning = 16;

    private const int MaxRivals = 64;

    // No request waits for a link longer than its own timeout, and a cold process needs time for TLS and the login.
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, ServerLink> _links = [];
    private readonly Queue<ulong> _rivals = [];
    private readonly NodeLog _log;
    private (string Endpoint, string Text)[] _rejections = [];
    private ulong _cluster;
    private volatile string? _problem;
    private volatile string? _compactionCause;
    private bool _hasWarnedOfCompaction;
    private bool _hasLoggedConnection;
    private int _ticksWithoutRoute;
    private int _ticksSinceSearch;
    private int _searchPause = MinSearchPause;

    /// <summary>Creates the links, which are not connected yet.</summary>
    public ServerLinks(EtcdClientOptions options, NodeLog log)
    {
        _log = log;
        options = options with { ConnectTimeout = OpenTimeout, RequestTimeout = 2 * OpenTimeout };

        // One address may be a balancer's. A second link looks for the leader behind it, and stands by.
        foreach (string endpoint in options.Endpoints is [var only] ? [only, only] : options.Endpoints)
        {
            string name = $"{_links.Count}";
            _links.Add(name, new ServerLink(name, options with { Endpoints = [endpoint] }));
        }

        _problem = $"No server has responded yet: {string.Join(", ", options.Endpoints)}.";
    }

    /// <summary>The links' names, which serve as the addresses of their channels.</summary>
    public IEnumerable<string> Names => _links.Keys;

    /// <summary>Why no server leads to a leader, with the remedy; null if one does.</summary>
    public string? Problem => _problem;

    /// <summary>The link of a name.</summary>
    public ServerLink this[string name] => _links[name];

    /// <summary>Logs a warning once, if the servers turn out not to compact.</summary>
    /// <param name="cause">The call of the application that rewrites keys all the time.</param>
    public void NeedCompaction(string cause) => _compactionCause ??= cause;

    /// <summary>Whether the node may follow a cluster that has just reported a leader.</summary>
    /// <remarks>One that has served beside the current one is another database, and not its restore.</remarks>
    public bool Admits(ulong cluster, IEnumerable<MemberChannel> channels)
    {
        foreach (MemberChannel channel in cluster == _cluster ? channels : [])
        {
            if (channel.State is { Leader: not 0, ClusterId: var other } && other != cluster
                && !_rivals.Contains(other))
            {
                _rivals.Enqueue(other);
                _ = _rivals.Count > MaxRivals ? _rivals.Dequeue() : 0;
                _log.ServerRejected(_links[channel.Address].Endpoint, Describe(channel, pinnedClusterId: 0));
            }
        }

        return !_rivals.Contains(cluster);
    }

    /// <summary>Takes the state of the channels.</summary>
    /// <param name="channels">All channels.</param>
    /// <param name="route">The one that carries the writes; null if none can.</param>
    /// <param name="pinnedClusterId">The only cluster that the node may use; 0 for any.</param>
    public void Report(IEnumerable<MemberChannel> channels, MemberChannel? route, ulong pinnedClusterId)
    {
        if (route?.State is not { } state)
        {
            IEnumerable<string> causes =
                from channel in channels
                group _links[channel.Address].Endpoint by Describe(channel, pinnedClusterId) into cause
                select $"{string.Join(", ", cause.Distinct())}: {cause.Key}";
            _problem = $"No server of the connection string can be used. {string.Join(' ', causes)}";
            return;
        }

        if (_cluster != 0 && _cluster != state.ClusterId)
        {
            _log.DoubtfulSetting(
                $"The servers now have cluster {state.ClusterId:x16} instead of {_cluster:x16}. That is expected after "
                + "a restore. Otherwise correct Endpoints; ClusterId keeps an application with one database.");
        }

        (_problem, _ticksWithoutRoute, _cluster) = (null, 0, state.ClusterId);
        if (!_hasLoggedConnection)
        {
            _hasLoggedConnection = true;
            _log.ServersReached($"{state.ClusterId:x16}", _links[route.Address].Endpoint);
        }

        if (!state.Compacts && !_hasWarnedOfCompaction && _compactionCause is { } user)
        {
            _hasWarnedOfCompaction = true;
            _log.DoubtfulSetting(
                $"{user} rewrites keys all the time, but the server {_links[route.Address].Endpoint} is not set to "
                + "compact its history, so its store keeps growing. Set harmony.compaction.mode = periodic on every "
                + "member.");
        }
    }

    /// <summary>Counts a keep-alive. While no link ends at the leader, the spare ones reconnect with backoff.</summary>
    public void Tick(bool reachesLeader, IEnumerable<MemberChannel> spare)
    {
        LogNewRejections();
        if (_problem is { } problem && ++_ticksWithoutRoute == TicksUntilWarning)
        {
            _hasLoggedConnection = false;
            _log.ServersUnavailable(problem);
        }

        if (reachesLeader)
        {
            (_ticksSinceSearch, _searchPause) = (0, MinSearchPause);
        }
        else if (++_ticksSinceSearch >= _searchPause)
        {
            (_ticksSinceSearch, _searchPause) = (0, Math.Min(_searchPause + 2, MaxSearchPause));
            foreach (MemberChannel channel in spare.Where(channel => channel is { State: not null, CanMove: true }))
            {
                _links[channel.Address].Disconnect();
            }
        }
    }

    /// <summary>Closes all links.</summary>
    public void Stop()
    {
        foreach (ServerLink link in _links.Values)
        {
            link.Stop();
        }
    }

    private void LogNewRejections()
    {
        (string Endpoint, string Text)[] current =
        [
            .. from link in _links.Values
               let failure = link.Failure
               where failure is { NeedsOperator: true }
               select (link.Endpoint, failure.Text),
        ];
        foreach ((string endpoint, string text) in current.Except(_rejections))
        {
            _log.ServerRejected(endpoint, text);
        }

        _rejections = current;
    }

    private string Describe(MemberChannel channel, ulong pinnedClusterId) => channel.State switch
    {
        null => _links[channel.Address].Failure?.Text
            ?? "No response. The server or the network may be down, or this process's thread pool blocked.",
        MemberState { ClusterId: var id } when _rivals.Contains(id) =>
            $"The server has another database: cluster {id:x16}, while this application uses {_cluster:x16}. List "
            + "only the members of one in Endpoints, and restart the application.",
        MemberState { ClusterId: not 0 and var id } when pinnedClusterId != 0 && id != pinnedClusterId =>
            $"The server has cluster {id:x16}, but cluster.id is {pinnedClusterId:x16}. Correct that, or Endpoints.",
        _ => "The server knows no leader. A majority of the members must run: see harmony status.",
    };
}
