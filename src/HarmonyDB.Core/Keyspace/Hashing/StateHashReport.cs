using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>A summary of a member's state after an entry. It is equal on all members unless one has diverged.</summary>
/// <param name="Member">Id of the member; 0 for this node itself.</param>
/// <param name="Index">The entry.</param>
/// <param name="Content">What is compared.</param>
internal readonly record struct StateHashReport(ulong Member, ulong Index, StateSummary Content)
{
    /// <summary>A report of this node's own state.</summary>
    public static StateHashReport Of(ulong index, KeyspaceState state) =>
        new(0, index, new StateSummary(state.Hash.Value, state.Revision, state.CompactedRevision));

    /// <summary>Decodes a member's report.</summary>
    public static StateHashReport From(HashReportCommand report) =>
        new(report.MemberId, report.Index, new StateSummary(report.Hash, report.Revision, report.CompactedRevision));

    /// <summary>Encodes this node's report.</summary>
    /// <param name="member">Its member id.</param>
    public HashReportCommand ToCommand(ulong member) => new()
    {
        MemberId = member,
        Index = Index,
        Hash = Content.Hash,
        Revision = Content.Revision,
        CompactedRevision = Content.CompactedRevision,
    };
}

/// <summary>A state in three numbers.</summary>
/// <param name="Hash">The <see cref="StateHash"/> of its content.</param>
/// <param name="Revision">Its revision.</param>
/// <param name="CompactedRevision">The newest revision that a compaction was requested for.</param>
internal readonly record struct StateSummary(ulong Hash, long Revision, long CompactedRevision);
