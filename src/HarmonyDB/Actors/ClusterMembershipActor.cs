using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// Lets the members follow Akka.Cluster: tells a blank node whom to be born with or whom to ask to be taken in, and on the leader adds, promotes and removes as
/// nodes come and go. It asks for changes as an operator does, through <see cref="MembershipActor"/>; whether they happen is decided by the quorum that is.
/// </summary>
internal sealed class ClusterMembershipActor : ReceiveActor, IWithTimers
{
    // For a blank node that is among the oldest, and finds a cluster that needs it as a later one: it tries the one and the other.
    private static readonly TimeSpan AttemptDuration = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    // Of heartbeats: one that does not answer for so long is missed, whatever Akka.Cluster sees of its host.
    private static readonly TimeSpan SilenceMaximum = TimeSpan.FromSeconds(5);

    private readonly ClusterMembershipSettings _settings;
    private readonly MemberPlanner _planner;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Dictionary<MemberId, TimeSpan> _missedSince = [];
    private readonly Dictionary<string, TimeSpan> _removedAt = new(StringComparer.OrdinalIgnoreCase);
    private readonly NodeLog _log = NodeLog.Of(Context);
    private string[] _there = [];
    private string _listed = "";
    private TimeSpan? _blankSince;
    private TimeSpan _notedAt;

    // Of one look: a process may stand still in the middle of it.
    private TimeSpan _now;
    private MemberChange? _asked;
    private string? _removing;

    /// <summary>Creates the actor.</summary>
    public ClusterMembershipActor(ClusterMembershipSettings settings)
    {
        _settings = settings;
        _planner = new MemberPlanner(settings.Discovery.ExpectedMembers, MemberChanges.MembersMaximum);
        Receive<ClusterEvent.CurrentClusterState>(_ => Look());
        Receive<ClusterEvent.IMemberEvent>(_ => Look());
        Receive<ClusterEvent.IReachabilityEvent>(_ => Look());
        Receive<ClockTick>(_ => Look());
        Receive<ChangeAnswer>(answer =>
        {
            if (answer.Outcome == ChangeOutcome.Done)
            {
                _log.ChangeSuggested(_asked!);
                if (_removing is not null)
                {
                    _removedAt[_removing] = _settings.Clock();
                }
            }

            // Whatever became of it: the next look sees what is so, and asks again if it has to.
            _asked = null;
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props of the actor.</summary>
    public static Props Props(ClusterMembershipSettings settings) => Akka.Actor.Props.Create(() => new ClusterMembershipActor(settings)).WithMailbox(NodeDispatchers.Mailbox);

    /// <inheritdoc/>
    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsSnapshot, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Timers.StartPeriodicTimer("tick", ClockTick.Instance, TickInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop() => _cluster.Unsubscribe(Self);

    private static string AddressOf(Akka.Cluster.Member member)
    {
        string host = member.Address.Host ?? "";
        return $"{(host.Contains(':') && host[0] != '[' ? $"[{host}]" : host)}:{member.Address.Port}";
    }

    private void Look()
    {
        _now = _settings.Clock();
        ClusterEvent.CurrentClusterState state = _cluster.State;
        Akka.Cluster.Member[] up =
            [.. state.Members.Where(m => m.Status == MemberStatus.Up && m.HasRole(_settings.Discovery.Role)).Order(Akka.Cluster.Member.AgeOrdering)];
        _there = [.. up.Where(m => !state.Unreachable.Contains(m)).Select(AddressOf)];
        ReplicaView view = _settings.View();
        if (view.Configuration is { } configuration)
        {
            Note(view, configuration);
            Suggest(view, configuration);
        }
        else if (view.Identity.IsBlank)
        {
            List([.. up.Select(AddressOf)]);
        }
    }

    /// <summary>Since when a member is missed. Whom Akka.Cluster misses is known to all, who is silent to the leader alone: the next one begins to count anew.</summary>
    private void Note(ReplicaView view, ClusterConfiguration configuration)
    {
        if (_now - _notedAt >= SilenceMaximum)
        {
            // This process stood still, and nobody looked meanwhile: whoever was missed before may have been there since.
            _missedSince.Clear();
        }

        _notedAt = _now;
        foreach (MemberId removed in _missedSince.Keys.Where(id => configuration.Find(id) is null).ToArray())
        {
            _missedSince.Remove(removed);
        }

        foreach (ClusterMember member in configuration.Members)
        {
            TimeSpan heardAt = view.Peers.FirstOrDefault(p => p.Member == member.Id)?.HeardAt ?? _now;
            if (_now - heardAt >= SilenceMaximum)
            {
                // From now on: a leader that stood still itself has heard from nobody.
                _missedSince.TryAdd(member.Id, _now);
            }
            else if (!member.IsBound || !_there.Contains(member.RaftAddress, StringComparer.OrdinalIgnoreCase))
            {
                _missedSince.TryAdd(member.Id, _now);
            }
            else
            {
                _missedSince.Remove(member.Id);
            }
        }
    }

    private void Suggest(ReplicaView view, ClusterConfiguration configuration)
    {
        // One that is cut off from all others must not take itself for the one that is left.
        if (!view.IsLeader || _asked is not null || !_there.Contains(_settings.SelfAddress))
        {
            return;
        }

        // A host may live on without its database. It is asked again when it has come back to Akka.Cluster, or after as long as it was waited for.
        foreach (string address in _removedAt.Where(r => !_there.Contains(r.Key, StringComparer.OrdinalIgnoreCase) || _now - r.Value >= _settings.Discovery.ReplaceAfter).Select(r => r.Key).ToArray())
        {
            _removedAt.Remove(address);
        }

        ulong MatchOf(ClusterMember member) => member.Id == view.Leader ? view.LastIndex.Value : view.Peers.FirstOrDefault(p => p.Member == member.Id)?.Match.Value ?? 0;
        _asked = _planner.Next(configuration, _settings.SelfAddress, [.. _there.Where(a => !_removedAt.ContainsKey(a))], PresenceOf, MatchOf);
        if (_asked is not null)
        {
            MemberId leaves = _asked switch { RemoveMember remove => remove.Member, ReplaceMember replace => replace.Member, _ => MemberId.None };
            _removing = configuration.Find(leaves)?.RaftAddress;
            _settings.Members.Tell(new SubmitChange(_asked, _settings.RequestTimeout), Self);
        }
    }

    private MemberPresence PresenceOf(ClusterMember member) =>
        !_missedSince.TryGetValue(member.Id, out TimeSpan since) ? MemberPresence.There
        : _now - since < _settings.Discovery.ReplaceAfter ? MemberPresence.Missed
        : MemberPresence.Gone;

    private void List(IReadOnlyList<string> up)
    {
        int expected = _settings.Discovery.ExpectedMembers;
        bool wasMember = _settings.View().Identity.Replaces != default;
        if ((up.Count < expected && !wasMember) || !up.Contains(_settings.SelfAddress))
        {
            return;
        }

        _blankSince ??= _now;

        // The oldest found the cluster: all nodes agree on who they are. Whoever is not among them, or was not made a member by them, asks all to be taken in. So does
        // one whose files were damaged, however many there are: its cluster exists.
        string[] founders = [.. up.Take(expected)];
        bool founds = !wasMember && founders.Contains(_settings.SelfAddress)
            && (up.Count == expected || (_now - _blankSince.Value).Ticks / AttemptDuration.Ticks % 2 == 0);
        string[] list = founds ? founders : [.. up.Take(MemberChanges.MembersMaximum).Union([_settings.SelfAddress])];
        bool joins = !founds || _settings.Joins;
        string listed = $"{joins}: {string.Join(", ", list)}";
        if (listed != _listed)
        {
            _listed = listed;
            _log.MembersFound(joins ? "asking to join:" : "bootstrapping with:", string.Join(", ", list));
            NodeIdentity self = _settings.View().Identity;
            _settings.Raft.Tell(new ListMembers(
                [.. list.Select(a => a == self.RaftAddress
                    ? self
                    : new NodeIdentity(DiscoverySettings.NameOf(a), a, [], default, 0, 0))], joins));
        }
    }
}

/// <summary>What <see cref="ClusterMembershipActor"/> works with.</summary>
/// <param name="Discovery">The settings.</param>
/// <param name="SelfAddress">This node's raft address.</param>
/// <param name="Joins">Whether this node never creates a cluster.</param>
/// <param name="RequestTimeout">How long a change may take.</param>
/// <param name="Members">MembershipActor.</param>
/// <param name="Raft">RaftActor.</param>
/// <param name="View">What the replica shows.</param>
/// <param name="Clock">The monotonic clock.</param>
internal sealed record ClusterMembershipSettings(
    DiscoverySettings Discovery,
    string SelfAddress,
    bool Joins,
    TimeSpan RequestTimeout,
    IActorRef Members,
    IActorRef Raft,
    Func<ReplicaView> View,
    Func<TimeSpan> Clock);
