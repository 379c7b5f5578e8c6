using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Node;

/// <summary>
/// Asks the voters which Akka.Cluster they are in, and downs this node if <see cref="SecondClusterRule"/> finds most of
/// them in another one.
/// </summary>
/// <remarks>
/// Its messages are strings sent to a wildcard path, so nodes of earlier releases drop them without an error or a dead
/// letter.
/// </remarks>
internal sealed class SecondClusterActor : ReceiveActor, IWithTimers
{
    /// <summary>Its name under <c>/system</c>.</summary>
    public const string Name = "second-cluster-check";

    private const string DownSelfSetting = "harmony.cluster.down-self";

    private static readonly TimeSpan ReferralLifetime = TimeSpan.FromSeconds(10);
    private static readonly JsonSerializerOptions Json = new() { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly SecondClusterRule _rule = new();
    private readonly Dictionary<string, Database> _databases = [];
    private Database? _decider;
    private (Referral? Of, TimeSpan Until) _referral;
    private bool _mayDown;

    public SecondClusterActor()
    {
        string? ofResolver = Context.System.Settings.Config.GetString($"{DowningDefaults.Lease}.database");
        _mayDown = DowningDefaults.ProviderOf(Context.System.Settings.Config) is [_, ..] provider
            && Type.GetType(provider) != typeof(NoDowning);
        Receive<Database>(added =>
        {
            _databases[added.Name] = added;
            _mayDown &= added.DownsSelf;
            _decider = _databases.GetValueOrDefault(SecondClusterRule.Decider(ofResolver, _databases.Keys)!);

            // A member from Akka.Cluster finds the others through its data directory.
            bool findsOthers = SeedNodes.IsWithheld(Context.System) && added.View()?.Routes is not null;
            if (_mayDown && _databases.Count == 1 && !findsOthers
                && Seeds is [var only] && only == Normalize(_cluster.SelfAddress))
            {
                added.Log.DoubtfulSetting(
                    $"{only} is the only seed node, so it founds a new Akka.Cluster when it restarts. Nodes that are "
                    + "then in another one than most voters down themselves. List several seed nodes, or set "
                    + $"{DownSelfSetting} = off if no singleton or shard can run twice.");
            }
        });
        Receive<ClockTick>(_ =>
        {
            if (Observe() && !MustStay)
            {
                Send(Contacts(), new Message { AskedAt = _clock.Elapsed });
            }
        });
        Receive<string>(text => Handle(JsonSerializer.Deserialize<Message>(text, Json)!));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private IEnumerable<string> Nodes => _cluster.State.Members.Select(node => Normalize(node.Address));

    private IEnumerable<string> Unreachable => _cluster.State.Unreachable.Select(node => Normalize(node.Address));

    private string[] Seeds => [.. SeedNodes.Of(Context.System).Select(Normalize)];

    private Referral? Referred => _clock.Elapsed < _referral.Until ? _referral.Of : null;

    private bool MustStay => !_mayDown
        || SecondClusterRule.WouldRejoin(Seeds, Nodes.Except(Unreachable))
        || SecondClusterRule.MayHoldBackARival(_decider?.View());

    protected override void PreStart() =>
        Timers.StartPeriodicTimer("tick", ClockTick.Instance, SecondClusterRule.AnswerLifetime / 2);

    private static string Normalize(Address node) => VoterSets.Normalize($"{node.Host}:{node.Port}");

    // Returns whether this node is in an Akka.Cluster.
    private bool Observe()
    {
        SideReport? own = null;
        if (_decider is not null
            && _cluster.SelfMember.Status is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up)
        {
            own = SideReport.Of(
                _decider.ClusterId() is not 0 and var id ? id : Referred?.Database ?? 0,
                _cluster.SelfUniqueAddress.Uid,
                [.. _cluster.State.Members.Select(node => node.UniqueAddress.Uid)],
                _decider.View());
        }

        _rule.Observe(own, _clock.Elapsed);
        return own is not null;
    }

    // A voter that has restarted into another Akka.Cluster stays in this one as unreachable, or only answers in Raft.
    private IEnumerable<string> Contacts() => Unreachable.Union(MembersOutside()).Union(Referred?.Voters ?? []);

    private string[] MembersOutside() => SecondClusterRule.MembersOutside(_decider!.View(), Nodes, Seeds);

    private void Handle(Message message)
    {
        Observe();
        switch (message)
        {
            case { Referral: { } referral }:
                _referral = (referral, _clock.Elapsed + ReferralLifetime);
                break;
            case { Answer: { } answer } when !MustStay
                && _rule.Hear(Normalize(Sender.Path.Address), answer, message.AskedAt) is { } all:
                DownSelf(answer.Database, all);
                break;
            case { Answer: null } when _rule.Answer is { } own:
                Sender.Tell(JsonSerializer.Serialize(message with { Answer = own }, Json));
                break;
        }
    }

    private void DownSelf(ulong database, string[] voters)
    {
        _decider!.Log.Membership(
            LogLevel.Warning,
            $"This node downs itself, because most voters are in another Akka.Cluster: {string.Join(", ", voters)}. "
            + "Singletons and shards would run twice. Restart it, so that it joins them. To keep it running "
            + $"instead, set {DownSelfSetting} = off.");

        // Nodes without data may know nobody else to ask.
        Send(Nodes, new Message { Referral = new(database, voters) });
        _cluster.Down(_cluster.SelfAddress);
        Timers.CancelAll();
        Become(() => ReceiveAny(_ => { }));
    }

    private void Send(IEnumerable<string> nodes, Message message)
    {
        foreach (string node in nodes)
        {
            Context.ActorSelection($"{AddressOf(node)}/system/{Name}*").Tell(JsonSerializer.Serialize(message, Json));
        }
    }

    private string AddressOf(string node) => $"{_cluster.SelfAddress.Protocol}://{Context.System.Name}@{node}";

    /// <summary>
    /// A database that has started on this node. Its view is null if the node holds none of its data.
    /// </summary>
    internal sealed record Database(
        string Name, bool DownsSelf, Func<ulong> ClusterId, Func<ReplicaView?> View, NodeLog Log)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// One of three messages: a question, the question returned with its answer, or a referral. A node that downs
    /// itself sends the referral to its Akka.Cluster, to say which voters the others should ask.
    /// </summary>
    private sealed record Message(TimeSpan AskedAt = default, SideReport? Answer = null, Referral? Referral = null);

    private sealed record Referral(ulong Database, string[] Voters);
}
