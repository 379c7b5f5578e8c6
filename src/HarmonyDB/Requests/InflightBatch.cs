using HarmonyDB.Actors;
using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>A batch that was sent to a leader.</summary>
/// <param name="Commands">The commands of this node's clients; empty for a batch that was received whole.</param>
/// <param name="Proposer">
/// The sender of a batch that was received whole: another node's ClientActor, or a local actor
/// (<see cref="ProposeInTerm"/>). Null for a batch built here.
/// </param>
/// <param name="ProposerBatchId">Its number there.</param>
/// <param name="Deadline">The latest deadline of its commands.</param>
/// <param name="SentTo">The leader that it was sent to.</param>
/// <param name="Bytes">Its size in memory.</param>
/// <param name="SentAt">When that was.</param>
internal sealed record InflightBatch(
    IReadOnlyList<PendingCommand> Commands,
    object? Proposer,
    ulong ProposerBatchId,
    TimeSpan Deadline,
    LeaderKnown SentTo,
    long Bytes,
    TimeSpan SentAt)
{
    /// <summary>The next deadline of its commands.</summary>
    public TimeSpan NextDeadline { get; set; } = NextAfter(Commands, TimeSpan.MinValue);

    /// <summary>How many of its commands count as in flight. A resent command counts in its new batch.</summary>
    public int CountedCommands { get; set; } = Commands.Count;

    /// <summary>Its permit; null for a batch that was received whole.</summary>
    public Permit? Permit { get; init; }

    /// <summary>The batch that the leader must have accepted first; 0 for none.</summary>
    public ulong After { get; init; }

    /// <summary>After how long a silence its retryable commands are resent; null for never.</summary>
    public TimeSpan? RepeatAfter { get; set; }

    /// <summary>Whether they were resent, and so no longer belong to this batch.</summary>
    public bool IsRepeated { get; set; }

    /// <summary>Whether its response is no longer needed, because its commands were resent and are complete.</summary>
    public bool IsCompletedElsewhere => IsRepeated && Commands.All(c => c.IsDone);

    /// <summary>The first deadline of a client's command after this time.</summary>
    public static TimeSpan NextAfter(IReadOnlyList<PendingCommand> commands, TimeSpan time)
    {
        TimeSpan next = TimeSpan.MaxValue;
        for (int i = 0; i < commands.Count; i++)
        {
            TimeSpan deadline = commands[i].Deadline;
            next = !commands[i].IsRegistration && deadline > time && deadline < next ? deadline : next;
        }

        return next;
    }
}
