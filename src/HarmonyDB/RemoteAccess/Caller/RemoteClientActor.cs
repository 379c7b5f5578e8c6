using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Requests;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// The root actor of a node without data. It keeps a channel to every member, sends calls to the leader if it can, and
/// notifies its child <see cref="ClientActor"/>, which forwards the node's writes, of the leader. A member that is
/// behind has one without that child.
/// </summary>
internal sealed class RemoteClientActor : ReceiveActor
{
    private readonly RemoteClientSettings _settings;
    private readonly Dictionary<string, MemberChannel> _channels = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<ulong, RemoteCall> _unassigned = [];
    private readonly IActorRef _client;
    private readonly ActorTimer _timer = new(Context, ClockTick.Instance);
    private MemberChannel? _preferred;
    private MemberState _cluster = new();
    private Exception? _failure;
    private bool _isFlushQueued;
    private LeaderKnown? _leader;

    /// <summary>Creates the actor and its child.</summary>
    public RemoteClientActor(RemoteClientSettings settings)
    {
        _settings = settings;
        _client = settings.Client is { } props ? Context.Watch(Context.ActorOf(props, "client")) : ActorRefs.Nobody;
        settings.Started(_client);

        Receive<MemberFrames>(Receive);
        Receive<RemoteCall>(call =>
        {
            call.Deadline = settings.Clock() + TimeSpan.FromMilliseconds(call.Opening.TimeoutMilliseconds);
            if (!TryAssign(call))
            {
                _unassigned.Add(call.Opening.Call, call);
            }
        });
        Receive<ContinueCall>(next =>
        {
            if (_channels.Values.Any(channel => channel.TryContinue(next.Frame)))
            {
                QueueFlush();
            }
            else if (next.Frame.Cancels)
            {
                _unassigned.Remove(next.Frame.Call);
            }
        });
        Receive<Gathered>(_ =>
        {
            _isFlushQueued = false;
            foreach (MemberChannel channel in _channels.Values)
            {
                channel.Flush();
            }
        });
        Receive<StreamChanged>(changed =>
        {
            _channels[changed.Link].Restart();
            Rebalance();
        });
        Receive<ClockTick>(_ => Tick());
        Receive<Terminated>(_ => Context.Stop(Self));
    }

    // A server's endpoint says nothing of the member behind it.
    private MemberChannel? LeaderChannel => _settings.Servers is null
        ? _channels.GetValueOrDefault(_cluster.LeaderAddress)
        : _channels.Values.FirstOrDefault(c => KnowsLatestLeader(c) && c.State!.Member == _cluster.Leader);

    /// <summary>Props of the actor.</summary>
    public static Props Props(RemoteClientSettings settings) =>
        Akka.Actor.Props.Create(() => new RemoteClientActor(settings)).WithDispatcher(NodeDispatchers.Remote);

    /// <inheritdoc/>
    protected override void PreStart() => Self.Tell(ClockTick.Instance);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _timer.Cancel();
        foreach (MemberChannel channel in _channels.Values)
        {
            // The member would go on serving them until it drops the channel.
            channel.AbandonIdempotentCalls();
            channel.Flush();
            channel.Reset();
        }

        _settings.Stopped(_failure);
    }

    /// <summary>A restarted <see cref="ClientActor"/> would have forgotten the writes in flight.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(exception =>
    {
        _failure = exception;
        return Directive.Stop;
    });

    private void Receive(MemberFrames message)
    {
        if (_channels.Values.FirstOrDefault(channel => channel.Id == message.Channel) is not { } channel)
        {
            return;
        }

        // A member of another database counts as one that does not serve and knows no leader.
        if (message.State is { } reported && !_settings.Accepts(reported.ClusterId))
        {
            message.State = new MemberState { ClusterId = reported.ClusterId };
        }

        channel.Receive(message);
        if (channel.State is { Leader: not 0 } state && message.State is not null
            && _settings.Servers?.Admits(state.ClusterId, _channels.Values) != false)
        {
            Follow(state);
        }

        if (message.State is not null || channel.State is null)
        {
            Rebalance();
        }
    }

    // A partitioned member may report a deposed leader. The node stays with its cluster while that has a leader.
    private void Follow(MemberState state)
    {
        bool isSameCluster = state.ClusterId == _cluster.ClusterId;
        if (isSameCluster ? state.Term < _cluster.Term : _channels.Values.Any(KnowsLeader))
        {
            return;
        }

        _cluster = state;
        _settings.Publish(state);
        _leader = isSameCluster ? _leader : null;
        if (state.LeaderAddress.Length > 0)
        {
            ReportLeader(state.LeaderAddress);
        }
    }

    private bool KnowsLeader(MemberChannel channel) =>
        channel.State is { Leader: not 0 } state && state.ClusterId == _cluster.ClusterId;

    private bool KnowsLatestLeader(MemberChannel channel) =>
        KnowsLeader(channel) && channel.State!.Term >= _cluster.Term;

    private bool IsCurrent(MemberChannel? channel) => channel is { IsHealthy: true } && KnowsLatestLeader(channel);

    private void ReportLeader(string? address)
    {
        var leader = new LeaderKnown(IsSelf: false, address, new Term(_cluster.Term));
        if (leader != _leader)
        {
            _leader = leader;
            _client.Tell(leader);
        }
    }

    // Each tick sets the timer for the next, so a late one is not followed by a burst that would count as silence.
    private void Tick()
    {
        _timer.Set(_settings.KeepAliveInterval);
        if (_settings.Pool.Tick())
        {
            SendKeepAlives();
        }

        TimeSpan now = _settings.Clock();
        foreach (RemoteCall late in _unassigned.Values.Where(call => call.Deadline <= now).ToArray())
        {
            _unassigned.Remove(late.Opening.Call);
            late.Fail(new RequestTimeoutException(WhyUnserved()));
        }
    }

    private void SendKeepAlives()
    {
        HashSet<string> addresses = new(_settings.Contacts().Concat(_cluster.MemberAddresses), _channels.Comparer);
        foreach (MemberChannel gone in _channels.Values.Where(c => !addresses.Contains(c.Address)).ToArray())
        {
            gone.Reset();
            _channels.Remove(gone.Address);
        }

        foreach (string address in addresses)
        {
            if (!_channels.TryGetValue(address, out MemberChannel? channel))
            {
                _channels.Add(address, channel = new MemberChannel(address, _settings.Locate(address), Self));
            }

            channel.Tick(RemoteClientSettings.MaxMissedKeepAlives);
        }

        Rebalance();
        _settings.Servers?.Tick(_channels.Values, _preferred, reachesLeader: LeaderChannel is not null);

        // Not at each report: in a change of leader all members lack the new one for a moment.
        MoveCallsFrom(channel => !IsCurrent(channel));
    }

    // The last report stands while no member responds: the restored one may be restarting.
    private void ReportRestore()
    {
        if (_channels.Values.Select(channel => channel.State).OfType<MemberState>().ToArray() is [_, ..] states)
        {
            _settings.PublishRestore?.Invoke(states.Any(state => state.AwaitsRestore)
                && !states.Any(state => state is { IsServing: true, AwaitsRestore: false }));
        }
    }

    private string WhyUnserved()
    {
        if (_settings.Servers is { } servers)
        {
            return servers.WhyUnserved(_settings.Pool)
                ?? "No server of the connection string could serve the request in time.";
        }

        MemberChannel? foreign = _channels.Values.FirstOrDefault(
            channel => channel.State is { ClusterId: not 0 and var id } && !_settings.Accepts(id));
        string mismatch = foreign is null
            ? ""
            : $" {foreign.Address} has cluster {foreign.State!.ClusterId:x16}, but this node's cluster.id is "
                + $"{_settings.PinnedClusterId:x16}. Correct that setting, or the seed nodes or members.";
        return _channels.Count == 0
            ? $"No member of the database was found. Is a node that holds data up?{_settings.Advice}"
            : $"No member of the database could serve the request. Tried: {string.Join(", ", _channels.Keys)}."
                + mismatch;
    }

    private void Rebalance()
    {
        ReportRestore();

        // Writes wait, so that they can go to whichever cluster returns, instead of ending with an unknown outcome.
        if (_leader is not null && !_channels.Values.Any(KnowsLeader))
        {
            ReportLeader(null);
        }

        _preferred = Choose();
        if (_settings.Servers is { } servers)
        {
            RouteWrites(servers);
        }

        MoveCallsFrom(channel => channel.State is not { IsServing: true });
        foreach (RemoteCall call in _unassigned.Values.ToArray().Where(TryAssign))
        {
            _unassigned.Remove(call.Opening.Call);
        }
    }

    // Any server gives a batch to its leader. A new route counts as a new leader, so the batches in flight are resent.
    private void RouteWrites(ServerLinks servers)
    {
        MemberChannel? route =
            LeaderChannel ?? (IsCurrent(_preferred) ? _preferred : _channels.Values.FirstOrDefault(KnowsLatestLeader));
        servers.Report(_channels.Values, route, _settings.PinnedClusterId);
        ReportLeader(route is null ? null : servers[route.Address].Route);
    }

    // The member for new calls.
    private MemberChannel? Choose()
    {
        MemberChannel? leader = LeaderChannel;
        if (_settings.PrefersLeader && IsCurrent(leader))
        {
            return leader;
        }

        if (IsCurrent(_preferred))
        {
            return _preferred;
        }

        // An endpoint may lead to another database, which must serve no read either.
        MemberChannel[] serving = [.. _channels.Values.Where(channel => channel.State is { IsServing: true } state
            && (_settings.Servers is null || _cluster.ClusterId == 0 || state.ClusterId == _cluster.ClusterId))];
        Random.Shared.Shuffle(serving);
        return serving.FirstOrDefault(IsCurrent)
            ?? (serving.Contains(_preferred) ? _preferred : serving.FirstOrDefault());
    }

    // Running calls leave their member only for one that can serve them.
    private void MoveCallsFrom(Func<MemberChannel, bool> isUnfit)
    {
        if (IsCurrent(_preferred))
        {
            foreach (MemberChannel channel in _channels.Values.Where(isUnfit))
            {
                channel.AbandonIdempotentCalls();
                QueueFlush();
            }
        }
    }

    private bool TryAssign(RemoteCall call)
    {
        MemberChannel? channel = call.Method.NeedsLeader ? LeaderChannel : _preferred;
        if (channel?.State is not { IsServing: true })
        {
            return false;
        }

        channel.Open(call);
        QueueFlush();
        return true;
    }

    // Frames that are in the mailbox by now share messages.
    private void QueueFlush()
    {
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            Self.Tell(Gathered.Instance);
        }
    }
}

/// <summary>From a caller to <see cref="RemoteClientActor"/>: a later frame of its call.</summary>
internal sealed record ContinueCall(ClientFrame Frame) : ILocalMessage;

/// <summary>What a <see cref="RemoteClientActor"/> needs.</summary>
/// <param name="Contacts">The addresses at which members may be found now.</param>
/// <param name="Locate">Finds the <see cref="RemoteServerActor"/> at an address.</param>
/// <param name="KeepAliveInterval">The time between two keep-alives to a member.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="Client">Props of the child that forwards writes; null on a member, which has its own.</param>
/// <param name="Started">Receives that child.</param>
/// <param name="Publish">Receives the newest state of the cluster.</param>
/// <param name="Stopped">Called once both actors have stopped, with the child's failure if it had one.</param>
internal sealed record RemoteClientSettings(
    Func<IEnumerable<string>> Contacts,
    Func<string, ICanTell> Locate,
    TimeSpan KeepAliveInterval,
    Func<TimeSpan> Clock,
    Props? Client,
    Action<IActorRef> Started,
    Action<MemberState> Publish,
    Action<Exception?> Stopped)
{
    /// <summary>After this many keep-alives without a response a member is taken to be unavailable.</summary>
    public const int MaxMissedKeepAlives = 4;

    /// <summary>The only cluster that the node may use; 0 for any.</summary>
    public ulong PinnedClusterId { get; init; }

    /// <summary>Sentences to add to the error of a call that finds no member.</summary>
    public string Advice { get; init; } = "";

    /// <summary>Whether new calls go to the leader. A member that is behind needs that link to catch up.</summary>
    public bool PrefersLeader { get; init; }

    /// <summary>The links of a connection string; null over Akka.Remote.</summary>
    public ServerLinks? Servers { get; init; }

    /// <summary>Watches the thread pool.</summary>
    public ThreadPoolProbe Pool { get; init; } = new();

    /// <summary>Receives whether the members wait for an automatic restore.</summary>
    public Action<bool>? PublishRestore { get; init; }

    /// <summary>Whether the node may use the members of this cluster.</summary>
    public bool Accepts(ulong clusterId) => PinnedClusterId == 0 || clusterId == PinnedClusterId;
}
