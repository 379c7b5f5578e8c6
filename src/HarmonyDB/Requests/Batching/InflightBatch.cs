using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>What happens to a batch in flight while it has no outcome. An outcome ends every state.</summary>
internal enum InflightState
{
    /// <summary>This node's own replica has it, and is certain to respond.</summary>
    Proposed,

    /// <summary>
    /// It was forwarded, may be lost, and has commands that are safe to resend. If no response arrives in time, it
    /// becomes <see cref="Repeated"/>.
    /// </summary>
    Repeatable,

    /// <summary>
    /// It was forwarded, and none of its commands may be resent. If no response arrives in time, it releases its share
    /// of the window, so that other writes can proceed.
    /// </summary>
    Unrepeatable,

    /// <summary>Its retryable commands were requeued, and no longer belong to it. It holds no permit.</summary>
    Repeated,
}

/// <summary>A batch of this node's own writes that has no outcome yet.</summary>
/// <param name="Commands">Its commands.</param>
/// <param name="Deadline">The latest deadline of its commands.</param>
/// <param name="SentTo">The leader that it was sent to.</param>
/// <param name="Bytes">Its size in memory.</param>
/// <param name="SentAt">When it was sent.</param>
internal sealed record InflightBatch(
    IReadOnlyList<PendingCommand> Commands, TimeSpan Deadline, LeaderKnown SentTo, long Bytes, TimeSpan SentAt)
    : SentBatch(Commands, Bytes, SentAt)
{
    /// <summary>The next deadline of its commands.</summary>
    public TimeSpan NextDeadline { get; set; } = NextAfter(Commands, TimeSpan.MinValue);

    /// <summary>How many of its commands count as in flight. A resent command counts in its new batch.</summary>
    public int CountedCommands { get; set; } = Commands.Count;

    /// <summary>Its share of the node's window.</summary>
    public required Permit Permit { get; init; }

    /// <summary>The batch that the leader must have accepted first; 0 for none.</summary>
    public ulong After { get; init; }

    public InflightState State { get; set; }

    /// <summary>After how long a silence a forwarded batch is taken for lost.</summary>
    public TimeSpan MaxSilence { get; set; }

    /// <inheritdoc cref="InflightState.Repeated"/>
    public bool IsRepeated => State == InflightState.Repeated;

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
