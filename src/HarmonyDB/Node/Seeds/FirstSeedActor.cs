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
    private readonly Dictionary<Address, AliasProbe> _aliases = [];
    private readonly List<Members> _directories = [];
    private NodeLog? _log;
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
        if (_seeds.Length > 0)
        {
            _cluster.JoinSeedNodes(_seeds);
        }

        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TickInterval);
        AskContacts();
    }

    // The actor stays, so that late responses are not logged as dead letters.
    private void End()
    {
        Timers.CancelAll();
        _aliases.Values.ToList().ForEach(probe => probe.Dispose());
        _cluster.Unsubscribe(Self);
        Become(() => ReceiveAny(_ => { }));
    }

    private void Add(Members members)
    {
        _directories.Add(members);
        foreach (string member in members.Addresses)
        {
            if (AddressOf(member) is { } contact && contact != _cluster.SelfAddress)
            {
                _contacts.TryAdd(contact, ContactState.Unknown);
            }
        }

        AskContacts();
    }

    private void AskContacts()
    {
        foreach (Address contact in _contacts.Keys.Where(key => _contacts[key] != ContactState.Self))
        {
            if (!HasAnswered(contact))
            {
                AliasProbeOf(contact).Send(Context.System, contact);
            }

            Context.ActorSelection(new RootActorPath(contact) / "system" / "cluster" / "core" / "daemon")
                .Tell(Activator.CreateInstance(InitJoin!), Self);
        }
    }

    private AliasProbe AliasProbeOf(Address contact)
    {
        IActorRef self = Self;
        return _aliases.GetValueOrDefault(contact) ?? (_aliases[contact] = new AliasProbe(
            ((ExtendedActorSystem)Context.System).Provider, () => self.Tell(new Probed(contact, ContactState.Self))));
    }

    private bool HasAnswered(Address contact) => StateOf(contact) is ContactState.HasNoCluster or ContactState.Self;

    private ContactState StateOf(Address? node) => node is null ? default : _contacts.GetValueOrDefault(node);

    // In each of the node's databases. Where no directory names the voters, the seed nodes stand for them.
    private bool HasMajority() => _directories
        .Select(members => members.OtherVoters.Select(AddressOf).Select(StateOf)
            .Concat(members.IsVoter ? [ContactState.Self] : []).ToArray())
        .Where(voters => voters.Length > 0)
        .DefaultIfEmpty([ContactState.Self, .. _seeds.Select(StateOf)])
        .All(voters => FoundingRule.HasMajority(_contacts.Values, voters));

    private Address? AddressOf(string member) =>
        Address.TryParse($"{_cluster.SelfAddress.Protocol}://{Context.System.Name}@{member}", out Address address)
            ? address
            : null;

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
        if (!HasAnswered(contact))
        {
            _contacts[contact] = state;
            Decide();
        }
    }

    private void Decide()
    {
        TimeSpan waited = _clock.Elapsed - _clusterSeenAt;
        bool akkaWouldFound = waited >= _cluster.Settings.SeedNodeTimeout
            || _seeds.All(HasAnswered);
        if (_log is null || !akkaWouldFound || _clock.Elapsed < _nextJoin)
        {
            return;
        }

        bool hasOtherVoters = _directories.Exists(members => members.OtherVoters.Length > 0);
        if ((waited >= _cluster.Settings.SeedNodeTimeout && HasMajority())
            || FoundingRule.MayFound(_contacts.Values, hasOtherVoters, waited, isOnlySeed: _seeds is []))
        {
            _cluster.Join(_cluster.SelfAddress);
            End();
            return;
        }

        if (IsDue(ref _nextProbe, RetryInterval))
        {
            foreach (Address contact in _contacts.Keys.Where(key => !HasAnswered(key)))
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
            + $"{string.Join(", ", reasons)}. After a change of address, this ends with their DNS cache. If they have "
            + "moved, add a running node to akka.cluster.seed-nodes. Only if most members are lost for good, recover "
            + "this node's data directory: harmony recover.";
    }

    private bool IsDue(ref TimeSpan next, TimeSpan interval)
    {
        bool isDue = _clock.Elapsed >= next;
        next = isDue ? _clock.Elapsed + interval : next;
        return isDue;
    }

    /// <summary>The other members that a directory names.</summary>
    internal sealed record Members(string[] Addresses, string[] OtherVoters, bool IsVoter)
        : INoSerializationVerificationNeeded;

    /// <summary>The directory has been read, so the node may found a cluster.</summary>
    internal sealed record Release(NodeLog Log) : INoSerializationVerificationNeeded;

    private sealed record Probed(Address Contact, ContactState State) : INoSerializationVerificationNeeded;

    private sealed record Tick : INoSerializationVerificationNeeded;
}
