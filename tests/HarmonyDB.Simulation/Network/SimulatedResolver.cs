using HarmonyDB.Coordination;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// Does what the downing provider's actor does in one process: it requests a read index of the members that it reaches,
/// and has the real <see cref="DowningDecision"/> decide.
/// </summary>
internal sealed class SimulatedResolver(ClusterSimulation simulation, SimulatedNode node, TimeSpan stableAfter)
{
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(2);

    private readonly DowningTimer _timer = new(stableAfter, 0.75 * stableAfter, QuorumTimeout);
    private long _steppedAt;
    private long? _askedAt;

    /// <summary>Whether it waits for a read index.</summary>
    public bool IsAsking => _askedAt is not null;

    /// <summary>Whether it has had to decide before its node had a configuration.</summary>
    public bool HasDecidedWithoutConfiguration { get; private set; }

    /// <summary>The addresses to down now.</summary>
    /// <param name="view">Who cannot reach whom.</param>
    /// <param name="reached">The nodes that would respond, this one first.</param>
    public IReadOnlyList<string> Step(Connectivity view, SimulatedNode[] reached)
    {
        var now = new TimeSpan(simulation.Now);
        if (now.Ticks - _steppedAt > QuorumTimeout.Ticks / 2)
        {
            _timer.Resumed(now);
        }

        _steppedAt = now.Ticks;
        DowningStage stage = _timer.Observe(view, now);
        _askedAt = stage == DowningStage.Waiting ? null : _askedAt ?? now.Ticks;
        if (_askedAt is null)
        {
            return [];
        }

        SimulatedNode? witness = Array.Find(reached, member => member.ReadAt > _askedAt);
        if (witness is null && now.Ticks - _askedAt < QuorumTimeout.Ticks)
        {
            Array.ForEach(reached, member => member.Probe());
            return [];
        }

        _askedAt = null;
        HasDecidedWithoutConfiguration |= node.View.Configuration is null;
        var voters = VoterSets.Of((witness ?? node).View, isConfirmed: witness is not null);
        IReadOnlyList<string> downed = DowningDecision.Decide(view, voters, stage).Nodes;
        if (downed.Count > 0)
        {
            simulation.Note(node.Number, $"downs {string.Join(' ', downed)}: {stage}, confirmed by {witness?.Address}");
        }

        return downed;
    }
}
