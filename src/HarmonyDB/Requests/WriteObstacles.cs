using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>What keeps a node's writes from completing, for their errors. Pure.</summary>
internal sealed class WriteObstacles
{
    /// <summary>Whether a leader is known. If so, a write that cannot start is reported as delayed by load.</summary>
    public bool HasLeader { get; set; }

    /// <summary>
    /// Why the node reaches no leader or gets no response, for error messages; null if that is not known.
    /// </summary>
    public string? WhyUnserved { get; set; }

    /// <summary>How the node serves, for errors that name its damage.</summary>
    public ServingState Serving { get; set; } = ServingState.Current;

    /// <summary>Whether the leader has rejected the last batch for its load.</summary>
    public bool IsLeaderOverloaded { get; set; }

    /// <summary>The error of a command that has waited until its deadline.</summary>
    /// <param name="command">The command.</param>
    /// <param name="isHeld">Whether it has waited for the window of writes in flight.</param>
    public HarmonyException Explain(PendingCommand command, bool isHeld)
    {
        if (command.HasStarted)
        {
            return WriteOutcomes.Unanswered(WhyUnserved);
        }

        if (!HasLeader)
        {
            return WriteOutcomes.NoLeader(WhyUnserved);
        }

        if (Serving.Stall == Stall.Waiting)
        {
            return WriteOutcomes.Damaged(Serving.Damage!, wasSent: false);
        }

        if (IsLeaderOverloaded)
        {
            return WriteOutcomes.Failure(BatchOutcome.Overloaded, command.Command);
        }

        return isHeld && WhyUnserved is null ? WriteOutcomes.NotStarted() : WriteOutcomes.NoLeader(WhyUnserved);
    }
}
