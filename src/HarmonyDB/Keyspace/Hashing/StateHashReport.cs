using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>What the state of a member was after an entry: equal on all members, unless something is wrong with one.</summary>
/// <param name="Member">Id of the member; 0 for this node itself.</param>
/// <param name="Index">The entry.</param>
/// <param name="Content">What is compared.</param>
internal readonly record struct StateHashReport(ulong Member, ulong Index, StateSummary Content)
{
    /// <summary>Of this node's own state.</summary>
    public static StateHashReport Of(ulong index, KeyspaceState state) => new(0, index, new StateSummary(state.Hash.Value, state.Revision, state.CompactedRevision));

    /// <summary>As a member reported it.</summary>
    public static StateHashReport From(HashReportCommand report) =>
        new(report.MemberId, report.Index, new StateSummary(report.Hash, report.Revision, report.CompactedRevision));

    /// <summary>As this node reports it.</summary>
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
/// <param name="CompactedRevision">The newest revision that a compaction was asked for.</param>
internal readonly record struct StateSummary(ulong Hash, long Revision, long CompactedRevision);
