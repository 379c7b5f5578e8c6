using Akka.Actor;
using HarmonyDB.Actors;

namespace HarmonyDB.Requests;

/// <summary>A batch handed to a leader.</summary>
/// <param name="Commands">The commands of this node's clients in it; empty for one that was handed over whole.</param>
/// <param name="Proposer">
/// Who handed it over whole: ClientActor of another node, or an actor of this one (<see cref="ProposeInTerm"/>); null for one made here of clients' commands.
/// </param>
/// <param name="ProposerBatchId">Its number there.</param>
/// <param name="Deadline">When the last of them gives up.</param>
/// <param name="HandedTo">The leadership it was handed to.</param>
/// <param name="Bytes">What it takes in memory.</param>
/// <param name="HandedOverAt">When that was.</param>
internal sealed record InflightBatch(
    IReadOnlyList<PendingCommand> Commands, IActorRef? Proposer, ulong ProposerBatchId, TimeSpan Deadline, LeaderKnown HandedTo, long Bytes, TimeSpan HandedOverAt)
{
    /// <summary>When the next of its commands gives up.</summary>
    public TimeSpan NextDeadline { get; set; } = NextAfter(Commands, TimeSpan.MinValue);

    /// <summary>How many of its commands count as handed over. What is handed over again counts there.</summary>
    public int CountedCommands { get; set; } = Commands.Count;

    /// <summary>How many of its bytes count.</summary>
    public long CountedBytes { get; set; } = Bytes;

    /// <summary>The batch that the leader must have taken before; 0 for none.</summary>
    public ulong After { get; init; }

    /// <summary>When those of its commands for which that is safe are handed over again if there is no answer.</summary>
    public TimeSpan RepeatAt { get; set; } = TimeSpan.MaxValue;

    /// <summary>Whether they were: they are not this batch's any more.</summary>
    public bool IsRepeated { get; set; }

    /// <summary>Whether nobody needs its answer any more: its commands were handed over again, and are answered.</summary>
    public bool IsAnsweredElsewhere => IsRepeated && Commands.All(c => c.IsDone);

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
