using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Node;

/// <summary>The actor of <see cref="FirstSeed"/>: joins the other nodes' Akka.Cluster, or founds one.</summary>
internal sealed class FirstSeedActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private static readonly Type? InitJoin = MessageType("InitJoin");
    private static readonly Type? InitJoinAck = MessageType("InitJoinAck");
    private static readonly Type? InitJoinNack = MessageType("InitJoinNack");

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TimeSpan _connectionTimeout;
    private readonly Address[] _seeds;
    private readonly Dictionary<Address, ContactState> _contacts;
    private NodeLog? _log;
    private bool _hasOtherVoters;
    private TimeSpan _clusterSeenAt;
    private TimeSpan _nextJoin;
    private TimeSpan _nextProbe;
    private TimeSpan _nextWarning;

    public FirstSeedActor()
    {
        _connectionTimeout = Context.System.Settings.Config.GetTimeSpan("akka.remote.dot-netty.tcp.connection-timeout");
        _seeds = [.. _cluster.Settings.SeedNodes.Except([_cluster.SelfAddress])];
        _contacts = _seeds.ToDictionary(seed => seed, _ => ContactState.Unknown);

        // The state arrives after Akka.Cluster has begun its own attempt, which Begin replaces.
        Receive<ClusterEvent.CurrentClusterState>(state => state.Members.IsEmpty, _ => Begin());
        Receive<ClusterEvent.CurrentClusterState>(_ => End());
        Receive<ClusterEvent.IMemberEvent>(_ => End());
        Receive<Members>(Add);
        Receive<Release>(release =>
        {
            _log ??= release.Log;
            Decide();
        });
        Receive<Tick>(_ =>
        {
            AskContacts();
            Decide();
        });
        Receive<Probed>(probed => Record(probed.Contact, probed.State));
        Receive(InitJoinNack, _ => Record(Sender.Path.Address, ContactState.HasNoCluster));
        Receive(InitJoinAck, _ => Join(Sender.Path.Address));
    }

    /// <summary>Whether this version of Akka.NET has the internal messages.</summary>
    public static bool IsSupported =>
        InitJoin?.GetConstructor([]) is not null && InitJoinAck is not null && InitJoinNack is not null;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => _cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent));

    private static Type? MessageType(string name) =>
        typeof(Cluster).Assembly.GetType($"Akka.Cluster.InternalClusterAction+{name}");

    private void Begin()
    {
        // A node that is not first in its list never founds a cluster.
        _cluster.JoinSeedNodes(_seeds);
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TickInterval);
        AskContacts();
    }

    // The actor stays, so that late responses are not logged as dead letters.
    private void End()
    {
        Timers.CancelAll();
        _cluster.Unsubscribe(Self);
        Become(() => ReceiveAny(_ => { }));
    }

    private void Add(Members members)
    {
        Address self = _cluster.SelfAddress;
        _hasOtherVoters |= members.HasOtherVoters;
        foreach (string member in members.Addresses)
        {
            if (Address.TryParse($"{self.Protocol}://{self.System}@{member}", out Address contact) && contact != self)
            {
                _contacts.TryAdd(contact, ContactState.Unknown);
            }
        }

        AskContacts();
    }

    private void AskContacts()
    {
        foreach (Address contact in _contacts.Keys)
        {
            Context.ActorSelection(new RootActorPath(contact) / "system" / "cluster" / "core" / "daemon")
                .Tell(Activator.CreateInstance(InitJoin!), Self);
        }
    }

    private void Join(Address contact)
    {
        _contacts[contact] = ContactState.Unknown;
        _clusterSeenAt = _clock.Elapsed;
        if (IsDue(ref _nextJoin, RetryInterval))
        {
            _cluster.Join(contact);
        }
    }

    private void Record(Address contact, ContactState state)
    {
        if (_contacts.GetValueOrDefault(contact) != ContactState.HasNoCluster)
        {
            _contacts[contact] = state;
            Decide();
        }
    }

    private void Decide()
    {
        TimeSpan waited = _clock.Elapsed - _clusterSeenAt;
        bool akkaWouldFound = waited >= _cluster.Settings.SeedNodeTimeout
            || _seeds.All(seed => _contacts[seed] == ContactState.HasNoCluster);
        if (_log is null || !akkaWouldFound || _clock.Elapsed < _nextJoin)
        {
            return;
        }

        if (FoundingRule.MayFound(_contacts.Values, _hasOtherVoters, waited))
        {
            _cluster.Join(_cluster.SelfAddress);
            End();
            return;
        }

        if (IsDue(ref _nextProbe, RetryInterval))
        {
            foreach (Address contact in _contacts.Keys.Where(key => _contacts[key] != ContactState.HasNoCluster))
            {
                _ = PortProbe.RunAsync(contact.Host ?? "", contact.Port ?? 0, _connectionTimeout).PipeTo(
                    Self,
                    success: state => new Probed(contact, state),
                    failure: _ => new Probed(contact, ContactState.NotRunning));
            }
        }

        if (!_contacts.ContainsValue(ContactState.Unknown) && IsDue(ref _nextWarning, WarningInterval))
        {
            _log.Membership(LogLevel.Warning, DescribeWait());
        }
    }

    private string DescribeWait()
    {
        IEnumerable<string> reasons =
            from contact in _contacts
            where contact.Value is ContactState.Silent or ContactState.Unreachable
            select $"{contact.Key.Host}:{contact.Key.Port} "
                + (contact.Value == ContactState.Silent ? "is running but does not respond" : "is unreachable");
        return "This first seed node founds no Akka.Cluster yet, since other nodes may have one: "
            + $"{string.Join(", ", reasons)}. After a change of address, this ends with their DNS cache. If they are "
            + "gone, start another seed node, or make this node the only one for one start.";
    }

    private bool IsDue(ref TimeSpan next, TimeSpan interval)
    {
        bool isDue = _clock.Elapsed >= next;
        next = isDue ? _clock.Elapsed + interval : next;
        return isDue;
    }

    /// <summary>The other members that a directory names.</summary>
    internal sealed record Members(string[] Addresses, bool HasOtherVoters) : INoSerializationVerificationNeeded;

    /// <summary>The directory has been read, so the node may found a cluster.</summary>
    internal sealed record Release(NodeLog Log) : INoSerializationVerificationNeeded;

    private sealed record Probed(Address Contact, ContactState State) : INoSerializationVerificationNeeded;

    private sealed record Tick : INoSerializationVerificationNeeded;
}
