using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>What a member has committed, in a form that any other member can compare with its own log.</summary>
/// <remarks>
/// Committed entries never change, so a conflict between two reports is certain however late either is. It arises only
/// from cloned or reverted volumes.
/// </remarks>
/// <param name="Term">The member's current term.</param>
/// <param name="Commit">Its commit index.</param>
/// <param name="Boundaries">The last terms up to there, each with the first index known to have it, ascending.</param>
internal sealed record HistoryReport(
    Term Term, LogIndex Commit, IReadOnlyList<(LogIndex FirstIndex, Term Term)> Boundaries)
{
    private const int MaxBoundaries = 32;

    /// <inheritdoc cref="RaftNode.HasQuorum"/>
    public bool HasQuorum { get; init; }

    /// <inheritdoc cref="RaftNode.HasLostEntries"/>
    public bool HasLostEntries { get; init; }

    /// <summary>The term of its last committed entry.</summary>
    public Term CommitTerm => TermAt(Commit);

    /// <summary>A member's report.</summary>
    public static HistoryReport Of(RaftNode node) => Of(node, node.Commit);

    /// <summary>The report that a member would make if it had committed its log up to an index.</summary>
    public static HistoryReport Of(RaftNode node, LogIndex commit) =>
        new(node.Term, commit, [.. node.TermBoundaries.Where(b => b.FirstIndex <= commit).TakeLast(MaxBoundaries)])
        {
            HasQuorum = node.HasQuorum,
            HasLostEntries = node.HasLostEntries,
        };

    /// <summary>Reads the field of a message.</summary>
    public static HistoryReport? FromWire(HistoryReportMessage? wire) => wire is null ? null : new(
        new Term(wire.Term),
        new LogIndex(wire.Commit),
        [.. wire.FirstIndexes.Zip(wire.Terms, (i, term) => (new LogIndex(i), new Term(term))).TakeLast(MaxBoundaries)])
    {
        HasQuorum = wire.HasQuorum,
        HasLostEntries = wire.HasLostEntries,
    };

    /// <summary>The field of a message.</summary>
    public HistoryReportMessage ToWire() => new()
    {
        Term = Term.Value,
        Commit = Commit.Value,
        FirstIndexes = { Boundaries.Select(boundary => boundary.FirstIndex.Value) },
        Terms = { Boundaries.Select(boundary => boundary.Term.Value) },
        HasQuorum = HasQuorum,
        HasLostEntries = HasLostEntries,
    };

    /// <summary>Whether the two members are known to have committed different entries at one index.</summary>
    public bool ConflictsWith(HistoryReport other)
    {
        (HistoryReport behind, HistoryReport ahead) = Commit <= other.Commit ? (this, other) : (other, this);
        Term term = ahead.TermAt(behind.Commit);

        // Of a compacted entry it is known only that its term is not above that of a later one.
        return term > Term.Zero
            ? term != behind.CommitTerm
            : ahead.Boundaries is [var oldest, ..] && behind.CommitTerm > oldest.Term;
    }

    /// <summary>
    /// Whether the other member has committed in a later term than that of this member's live leader. If that lasts
    /// beyond an election timeout, it has done so with a copy of the cluster.
    /// </summary>
    public bool Disputes(HistoryReport other) => HasQuorum && other.CommitTerm > Term;

    // Zero if it is not known.
    private Term TermAt(LogIndex index)
    {
        int position = Boundaries.Count - 1;
        while (position >= 0 && Boundaries[position].FirstIndex > index)
        {
            position--;
        }

        return position < 0 ? Term.Zero : Boundaries[position].Term;
    }
}
