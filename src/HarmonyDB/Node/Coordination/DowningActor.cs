using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Configuration;
using Akka.Event;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.Replication;

namespace HarmonyDB.Coordination;

/// <summary>The split brain resolver of one node: gives <see cref="DowningDecision"/> its input, and acts.</summary>
internal sealed class DowningActor : ReceiveActor, IWithTimers
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly Cluster _cluster;
    private readonly ClusterReader _reader;
    private readonly QuorumProbe _probe;
    private readonly DowningTimer _timer;
    private readonly TimeSpan _tickInterval;
    private readonly TimeSpan _quorumTimeout;
    private TimeSpan _observedAt;
    private bool _isProbing;
    private bool _hasWarned;

    /// <summary>Creates the actor.</summary>
    public DowningActor(Cluster cluster)
    {
        var settings = new SplitBrainResolverSettings(Context.System.Settings.Config);
        Config lease = Context.System.Settings.Config.GetConfig(DowningDefaults.Lease);
        _cluster = cluster;
        _reader = new ClusterReader(cluster);
        _quorumTimeout = lease.GetTimeSpan("lease-operation-timeout");
        string database = lease.GetString("database", "");
        _probe = new QuorumProbe(cluster.System, database, _quorumTimeout);
        Context.ActorOf(Props.Create(() => new DeciderCheck(cluster, database)), "decider");
        _timer = new DowningTimer(settings.DowningStableAfter, settings.DownAllWhenUnstable, _quorumTimeout);
        _tickInterval = TimeSpan.FromSeconds(Math.Clamp(settings.DowningStableAfter.TotalSeconds / 20, 0.1, 1));

        Receive<ClockTick>(_ => Tick());
        Receive<Probed>(Decide);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer("tick", ClockTick.Instance, _tickInterval);

    private void Tick()
    {
        if (Observe().Stage == DowningStage.Waiting)
        {
            _hasWarned = false;
        }
        else if (!_isProbing)
        {
            _isProbing = true;
            _ = _probe.AskAsync().PipeTo(Self, success: sets => new Probed(sets), failure: e => new Probed(null, e));
        }
    }

    // The view is read again: a partition that has healed meanwhile costs no node.
    private void Decide(Probed result)
    {
        _isProbing = false;
        (Connectivity view, DowningStage stage) = Observe();
        (IReadOnlyList<string> downed, string reason) = DowningDecision.Decide(view, result.Voters, stage);
        if (downed.Count > 0)
        {
            _log.Warning(
                result.Failure,
                "The split brain resolver downs {0}, because {1}. {2}",
                List(downed),
                reason,
                Describe(view, result.Voters));
            var nodes = _cluster.State.Members.Select(node => node.Address).ToLookup(ClusterReader.AddressOf);
            foreach (Address node in downed.SelectMany(address => nodes[address]))
            {
                _cluster.Down(node);
            }
        }
        else if (stage == DowningStage.AllDecide && !_hasWarned)
        {
            _hasWarned = true;
            _log.Warning(
                "The split brain resolver cannot down a node without risking the quorum: {0}. Repair the network. {1}",
                reason,
                Describe(view, result.Voters));
        }
    }

    private (Connectivity View, DowningStage Stage) Observe()
    {
        TimeSpan now = Stopwatch.GetElapsedTime(_started);
        if (now - _observedAt > _tickInterval + (_quorumTimeout / 2))
        {
            _timer.Resumed(now);
        }

        _observedAt = now;
        Connectivity view = _reader.Read();
        return (view, _timer.Observe(view, now));
    }

    private static string Describe(Connectivity view, VoterSets? voters) =>
        $"This node, {view.Self}, reaches {(voters is { IsConfirmed: true } ? "a" : "no")} quorum. "
        + $"Known voters: [{List(voters?.Sets.SelectMany(set => set).Except([""]) ?? [])}]. Unreachable: "
        + List(view.Marks.GroupBy(m => m.Subject, m => m.Observer).Select(by => $"{by.Key} from [{List(by)}]"));

    private static string List(IEnumerable<string> items) => string.Join(", ", items);

    private sealed record Probed(VoterSets? Voters, Exception? Failure = null) : INoSerializationVerificationNeeded;
}
