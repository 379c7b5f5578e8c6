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
    private static readonly byte[] EmptyRequest = RemoteMethod.Encode(default(RemoteMethods.Nothing));

    private readonly RemoteClientSettings _settings;
    private readonly Dictionary<string, MemberChannel> _channels = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<ulong, RemoteCall> _unassigned = [];
    private readonly UsedDatabase _database;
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
        _database = new UsedDatabase(settings.PinnedClusterId);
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

    private IMemberTransport Transport => _settings.Transport;

    private IEndpointTransport? Endpoints => Transport as IEndpointTransport;

    private MemberChannel? LeaderChannel => Transport.FindLeader(_channels, _cluster);

    /// <summary>Props of the actor.</summary>
    public static Props Props(RemoteClientSettings settings) =>
        Akka.Actor.Props.Create(() => new RemoteClientActor(settings)).WithDispatcher(NodeDispatchers.Caller);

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
        if (Find(message.Channel) is not { } channel)
        {
            return;
        }

        // A member of another database counts as one that does not serve and knows no leader.
        if (message.State is { } reported)
        {
            bool isAccepted = _database.Accepts(reported);
            channel.Refusal = isAccepted ? null : _database.Explain(reported);
            message.State = isAccepted ? reported : new MemberState { ClusterId = reported.ClusterId };
        }

        channel.Receive(message);
        if (channel.State is { Leader: not 0 } state && message.State is not null
            && Endpoints?.Admits(state.ClusterId, _channels.Values) != false)
        {
            Follow(state);
        }

        if (message.State is not null || channel.State is null)
        {
            Rebalance();
        }
    }

    private MemberChannel? Find(ulong id) =>
        _preferred?.Id == id ? _preferred : _channels.Values.FirstOrDefault(channel => channel.Id == id);

    // A partitioned member may report a deposed leader. The node stays with its cluster while that has a leader.
    private void Follow(MemberState state)
    {
        bool isSameCluster = state.ClusterId == _cluster.ClusterId;
        if (isSameCluster ? state.Term < _cluster.Term : _channels.Values.Any(KnowsLeader))
        {
            return;
        }

        _cluster = state;
        _database.Use(state);
        _settings.Publish(state);
        _leader = isSameCluster ? _leader : null;
        if (state.LeaderAddress.Length > 0)
        {
            ReportLeader(state.LeaderAddress);
        }
    }

    private bool KnowsLeader(MemberChannel channel) => channel.KnowsLeader(_cluster);

    private bool KnowsLatestLeader(MemberChannel channel) => channel.KnowsLatestLeader(_cluster);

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
            late.Fail(new RequestTimeoutException(Transport.WhyUnserved(_channels.Values, _settings)));
        }
    }

    private void SendKeepAlives()
    {
        HashSet<string> addresses = new(Transport.Addresses.Concat(_cluster.MemberAddresses), _channels.Comparer);
        foreach (MemberChannel gone in _channels.Values.Where(c => !addresses.Contains(c.Address)).ToArray())
        {
            gone.Reset();
            _channels.Remove(gone.Address);
        }

        foreach (string address in addresses)
        {
            if (!_channels.TryGetValue(address, out MemberChannel? channel))
            {
                string name = Endpoints?.NameOf(address) ?? address;
                channel = new MemberChannel(address, name, Transport.Locate(address), Self);
                _channels.Add(address, channel);
            }

            channel.Tick(RemoteClientSettings.MaxMissedKeepAlives);
        }

        Rebalance();
        Transport.Tick(_channels.Values, _preferred, reachesLeader: LeaderChannel is not null);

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

    private void Rebalance()
    {
        ReportRestore();

        // Writes wait, so that they can go to whichever cluster returns, instead of ending with an unknown outcome.
        if (_leader is not null && !_channels.Values.Any(KnowsLeader))
        {
            ReportLeader(null);
        }

        _preferred = Choose();
        RouteWrites();
        MoveCallsFrom(channel => channel.State is not { IsServing: true });
        foreach (RemoteCall call in _unassigned.Values.ToArray().Where(TryAssign))
        {
            _unassigned.Remove(call.Opening.Call);
        }
    }

    // A new route counts as a new leader, so the batches in flight are resent.
    private void RouteWrites()
    {
        MemberChannel? best =
            LeaderChannel ?? (IsCurrent(_preferred) ? _preferred : _channels.Values.FirstOrDefault(KnowsLatestLeader));
        if (Endpoints is { } endpoints)
        {
            ReportLeader(endpoints.RouteWrites(_channels.Values, best));
        }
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

        MemberChannel[] serving = [.. _channels.Values.Where(channel => channel.State is { IsServing: true } state
            && Endpoints?.MayServe(state, _cluster.ClusterId) != false)];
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
                channel.AbandonMovableCalls();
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

        if (call.Witnesses?.Choose(channel, _channels.Values) is { } follower)
        {
            var witness = RemoteCall.Of(
                RemoteMethods.Witness, EmptyRequest, call.Deadline - _settings.Clock(), call.Opening.IsAnonymous);
            call.Opening.HasWitness = true;
            call.Witness = call.Witnesses.Begin(witness, follower);
            follower.Open(witness);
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

/// <summary>From a link to <see cref="RemoteClientActor"/>: it has another stream, or none.</summary>
/// <param name="Link">The link's name.</param>
internal sealed record StreamChanged(string Link) : ILocalMessage;
