using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>A configuration to propose.</summary>
/// <param name="Target">The configuration.</param>
/// <param name="Description">What changes, for the log.</param>
internal sealed record PlannedChange(ClusterConfiguration Target, string Description)
{
    /// <summary>The voter that becomes a learner, if any.</summary>
    public MemberId LosesVote { get; init; }

    /// <summary>The learner that replaces it, if any.</summary>
    public MemberId GainsVote { get; init; }
}
