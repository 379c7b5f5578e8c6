using HarmonyDB.Keyspace;
using HarmonyDB.Raft;

namespace HarmonyDB.Actors;

/// <summary>Decides for a <see cref="SpaceGate"/> whether there is space for a batch. No member may block.</summary>
internal interface ISpaceAdmission
{
    /// <summary>Judges a batch. One call runs at a time, and completes at once unless it must read the disk.</summary>
    /// <param name="batch">The encoded commands.</param>
    /// <param name="pendingBytes">The cost of the admitted batches without an outcome; 0 only if there is none.</param>
    ValueTask<SpaceVerdict> JudgeAsync(ReadOnlyMemory<byte> batch, long pendingBytes);
}

/// <summary>What becomes of a batch.</summary>
/// <param name="Decision">Whether it is proposed.</param>
/// <param name="CostBytes">The space that it may take.</param>
/// <param name="Exemption">What to propose in its place, if anything.</param>
/// <param name="Term">The only term in which the exemption is valid.</param>
internal readonly record struct SpaceVerdict(
    SpaceDecision Decision, long CostBytes = 0, AlarmExemption? Exemption = null, Term Term = default);

/// <summary>Whether a batch is proposed.</summary>
internal enum SpaceDecision
{
    /// <summary>It goes to the replica.</summary>
    Admit,

    /// <summary>It is judged again soon.</summary>
    Wait,

    /// <summary>It does not fit.</summary>
    Reject,
}
