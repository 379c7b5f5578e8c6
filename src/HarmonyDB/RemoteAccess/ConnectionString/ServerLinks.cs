using System.Collections.Concurrent;
using Akka.Actor;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;
using HarmonyDB.Telemetry;

namespace HarmonyDB.RemoteAccess;

/// <summary>The links to the servers of a connection string: looks for the leader, and reports outages.</summary>
/// <remarks>
/// Only <see cref="RemoteClientActor"/> may call the methods that take channels. The rest is thread-safe.
/// </remarks>
internal sealed class ServerLinks : IEndpointTransport
{
    // In keep-alives. The least is longer than an election.
    private const int MinSearchPause = 6;
    private const int MaxSearchPause = 48;
    private const int TicksUntilWarning = 16;

    private const int MaxRivals = 64;

    // No request waits for a link longer than its own timeout, and a cold process needs time for TLS and the login.
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, ServerLink> _links = [];
    private readonly List<string> _names = [];
    private readonly Queue<ulong> _rivals = [];
    private readonly NodeLog _log;
    private readonly LinkWarnings _warnings;
    private ulong _cluster;
    private string _leaderLink = "";
    private string _separatedFrom = "";
    private volatile string? _problem;
    private bool _hasLoggedConnection;
    private bool _hasOneMember;
    private int _ticksWithoutRoute;
    private int _ticksSinceSearch;
    private int _searchPause = MinSearchPause;

    /// <summary>Creates the links, which are not connected yet.</summary>
    public ServerLinks(EtcdClientOptions options, NodeLog log)
    {
        _log = log;
        _warnings = new LinkWarnings(_links, log);
        AddLinks(options with
        {
            ConnectTimeout = OpenTimeout,
            RequestTimeout = 2 * OpenTimeout,
            Addresses = options.Addresses ?? new HostAddresses(),
        });
        _problem = $"No server has responded yet: {string.Join(", ", options.Endpoints)}.";
    }

    /// <summary>The links' names, which serve as the addresses of their channels.</summary>
    public IEnumerable<string> Addresses => _names;

    /// <summary>Why no server leads to a leader, with the remedy; null if one does.</summary>
    public string? Problem => _problem;

    /// <summary>Whether no member can be used, and one has rejected the login.</summary>
    public bool IsLoginRejected =>
        _problem is not null && _links.Any(link => link.Value.Failure is { RejectsLogin: true });

    /// <summary>The link of a name.</summary>
    public ServerLink this[string name] => _links[name];

    /// <inheritdoc/>
    public ICanTell Locate(string address) => _links[address];

    /// <inheritdoc/>
    /// <remarks>The address of a link is only its number.</remarks>
    public string NameOf(string address) => _links[address].Endpoint;

    /// <inheritdoc/>
    /// <remarks>
    /// An endpoint says nothing of the member behind it, so several links may end at the leader. The one in use stays,
    /// because a change of links resends the batches in flight.
    /// </remarks>
    public MemberChannel? FindLeader(IReadOnlyDictionary<string, MemberChannel> channels, MemberState cluster)
    {
        if (channels.TryGetValue(_leaderLink, out MemberChannel? used) && EndsAtLeader(used))
        {
            return used;
        }

        MemberChannel? found = channels.Values.FirstOrDefault(EndsAtLeader);
        _leaderLink = found?.Address ?? "";
        return found;

        bool EndsAtLeader(MemberChannel channel) =>
            channel.KnowsLatestLeader(cluster) && channel.State!.Member == cluster.Leader;
    }

    /// <inheritdoc/>
    /// <remarks>An endpoint may lead to another database.</remarks>
    public bool MayServe(MemberState member, ulong cluster) => cluster == 0 || member.ClusterId == cluster;

    /// <inheritdoc/>
    /// <remarks>Any server gives a batch to its leader.</remarks>
    public string? RouteWrites(IEnumerable<MemberChannel> channels, MemberChannel? best)
    {
        Report(channels, best);
        return best is null ? null : _links[best.Address].Route;
    }

    /// <inheritdoc/>
    public string WhyUnserved(IReadOnlyCollection<MemberChannel> channels, RemoteClientSettings settings) =>
        WhyUnserved(settings.Pool) ?? "No server of the connection string could serve the request in time.";

    /// <inheritdoc/>
    public string? WhyUnserved(ThreadPoolProbe pool)
    {
        // While the pool is blocked, silence shows nothing. A failure that a link has seen is still real.
        if (pool.Problem is { } blocked)
        {
            return _links.Any(link => link.Value.Failure is not null) ? $"{blocked} {_problem}".TrimEnd() : blocked;
        }

        return _problem;
    }

    /// <inheritdoc/>
    /// <remarks>One that has served beside the current one is another database, and not its restore.</remarks>
    public bool Admits(ulong cluster, IEnumerable<MemberChannel> channels)
    {
        foreach (MemberChannel channel in cluster == _cluster ? channels : [])
        {
            if (channel.State is { Leader: not 0, ClusterId: var other } && other != cluster
                && !_rivals.Contains(other))
            {
                _rivals.Enqueue(other);
                if (_rivals.Count > MaxRivals)
                {
                    _rivals.Dequeue();
                }

                _log.ServerRejected(_links[channel.Address].Endpoint, Describe(channel));
            }
        }

        return !_rivals.Contains(cluster);
    }

    /// <inheritdoc/>
    /// <remarks>While no link ends at the leader, the spare ones reconnect with backoff.</remarks>
    public void Tick(IEnumerable<MemberChannel> channels, MemberChannel? preferred, bool reachesLeader)
    {
        foreach (MemberChannel channel in channels)
        {
            ServerLink link = _links[channel.Address];
            link.Tick(NeedOf(channel, channels));
            if (link.IsResponsive)
            {
                channel.ConfirmAlive();
            }
        }

        _warnings.Tick(channels);
        if (_problem is { } problem && ++_ticksWithoutRoute == TicksUntilWarning)
        {
            _hasLoggedConnection = false;
            _log.ServersUnavailable(problem);
        }

        bool searches = IsSearchDue(reachesLeader);
        foreach (MemberChannel spare in channels.Where(channel => channel != preferred))
        {
            if (spare is { State: not null, CanMove: true } && (searches || MustSeparate(spare, preferred)))
            {
                _links[spare.Address].Disconnect();
            }
        }
    }

    /// <summary>Closes the connections.</summary>
    public void Stop()
    {
        foreach (ServerLink link in _links.Values)
        {
            link.Stop();
        }
    }

    private void Report(IEnumerable<MemberChannel> channels, MemberChannel? route)
    {
        if (route?.State is not { } state)
        {
            IEnumerable<string> causes =
                from channel in channels
                group _links[channel.Address].Endpoint by Describe(channel) into cause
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

        _problem = null;
        _ticksWithoutRoute = 0;
        _cluster = state.ClusterId;
        _hasOneMember = state.IsAlone;
        if (!_hasLoggedConnection)
        {
            _hasLoggedConnection = true;
            _log.ServersReached($"{state.ClusterId:x16}", _links[route.Address].Endpoint);
        }
    }

    // A single endpoint may stand for all members, so it gets a second link, which looks for the leader, and stands by.
    private void AddLinks(EtcdClientOptions options)
    {
        ulong application = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
        int count = options.Endpoints.Count == 1 ? 2 : 1;
        foreach ((int index, string endpoint) in options.Endpoints.Index())
        {
            for (int number = 0; number < count; number++)
            {
                string name = $"{index}.{number}";
                _links[name] = new(name, new(options with { Endpoints = [endpoint] }, application));
                _names.Add(name);
            }
        }
    }

    // A pause of a server silences the links of all its applications, so each opens as few connections as it can.
    private ProbeNeed NeedOf(MemberChannel channel, IEnumerable<MemberChannel> channels)
    {
        if (channel.HasBackup)
        {
            return ProbeNeed.Never;
        }

        if (channels.Any(other => other != channel && other.IsHealthy && _links[other.Address].IsResponsive))
        {
            return ProbeNeed.Late;
        }

        string endpoint = _links[channel.Address].Endpoint;
        if (channel != channels.First(other => _links[other.Address].Endpoint == endpoint && !other.HasBackup))
        {
            return ProbeNeed.Late;
        }

        return _hasOneMember ? ProbeNeed.Single : ProbeNeed.Urgent;
    }

    // Whether to move the spare link to another address. Try once for each stream, since the other addresses may be
    // down. Wait until the cluster id is known, since another address may lead to another database.
    private bool MustSeparate(MemberChannel spare, MemberChannel? preferred)
    {
        if (_cluster == 0 || preferred is null)
        {
            return false;
        }

        ServerLink used = _links[preferred.Address];
        if (used.Route == _separatedFrom || !used.SharesAddressWith(_links[spare.Address]))
        {
            return false;
        }

        _separatedFrom = used.Route;
        return true;
    }

    private bool IsSearchDue(bool reachesLeader)
    {
        if (reachesLeader)
        {
            _ticksSinceSearch = 0;
            _searchPause = MinSearchPause;
            return false;
        }

        if (++_ticksSinceSearch < _searchPause)
        {
            return false;
        }

        _ticksSinceSearch = 0;
        _searchPause = Math.Min(_searchPause + 2, MaxSearchPause);
        return true;
    }

    private string Describe(MemberChannel channel) => channel.State switch
    {
        null => _links[channel.Address].Failure?.Text ?? "No response. The server or the network may be down.",
        MemberState { ClusterId: var id } when _rivals.Contains(id) =>
            $"The server has another database: cluster {id:x16}, while this application uses {_cluster:x16}. List "
            + "only the members of one in Endpoints, and restart the application.",
        _ => channel.Refusal ?? "The server knows no leader. A majority of the members must run: see harmony status.",
    };
}
