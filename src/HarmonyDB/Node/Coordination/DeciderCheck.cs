using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace HarmonyDB.Coordination;

/// <summary>
/// Compares the database that this node's resolver follows with those of the other nodes. It sends strings, and only
/// to an actor that it has found, so nodes of earlier releases see nothing of it.
/// </summary>
internal sealed class DeciderCheck : ReceiveActor, IWithTimers
{
    private const char Question = '?';
    private const char Answer = '=';

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);
    private static readonly ConditionalWeakTable<ActorSystem, string?> Problems = [];

    private readonly Cluster _cluster;
    private readonly string _own;
    private readonly HashSet<Address> _unanswered = [];
    private readonly Dictionary<Address, string> _different = [];

    /// <param name="cluster">The cluster.</param>
    /// <param name="own">This node's database; empty for the unnamed one.</param>
    public DeciderCheck(Cluster cluster, string own)
    {
        _cluster = cluster;
        _own = own;
        Receive<ClusterEvent.MemberUp>(up => Find(up.Member.Address));
        Receive<ClusterEvent.MemberRemoved>(removed => Note(removed.Member.Address, own));
        Receive<ClusterEvent.IMemberEvent>(_ => { });
        Receive<Retry>(_ => Array.ForEach([.. _unanswered], Find));
        Receive<ActorIdentity>(found => found.Subject is not null, found => found.Subject.Tell(Question + own));

        // If it has yet to start, it will ask this node.
        Receive<ActorIdentity>(absent => { _unanswered.Remove(Address.Parse((string)absent.MessageId)); });
        Receive<string>(text => text is [Question or Answer, ..], text =>
        {
            Note(Sender.Path.Address, text[1..]);
            if (text[0] == Question)
            {
                Sender.Tell(Answer + own);
            }
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>A difference, with its remedy; null if none is known. Thread-safe.</summary>
    public static string? ProblemOf(ActorSystem system) => Problems.TryGetValue(system, out string? text) ? text : null;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
        Timers.StartPeriodicTimer(nameof(Retry), new Retry(), RetryInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

    private static string Describe(string name) => name is "" ? "the unnamed database" : $"the database \"{name}\"";

    private void Find(Address node)
    {
        if (node != _cluster.SelfAddress)
        {
            _unanswered.Add(node);
            Context.ActorSelection(Self.Path.ToStringWithAddress(node)).Tell(new Identify($"{node}"));
        }
    }

    private void Note(Address node, string database)
    {
        _unanswered.Remove(node);
        if (database == _own)
        {
            _different.Remove(node);
        }
        else if (_different.TryAdd(node, database))
        {
            Context.GetLogger().Warning("{0}", Explain(node));
        }

        Problems.AddOrUpdate(Context.System, _different.Keys.Select(Explain).FirstOrDefault());
    }

    private string Explain(Address node) =>
        $"The split brain resolver follows {Describe(_own)} here, and {Describe(_different[node])} on {node}, so a "
        + "partition could leave two clusters. Add one database on every node with db.DecidesSplitBrain = true.";

    private sealed class Retry : INoSerializationVerificationNeeded;
}
