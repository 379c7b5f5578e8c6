namespace HarmonyDB.Client;

/// <summary>A page of a guarded read.</summary>
/// <param name="Events">Its events.</param>
/// <param name="Guard">Only in the first page.</param>
/// <param name="Served">The state that it was read from; null if that is unknown.</param>
/// <param name="Point">The journal's state then. Only beside a guard, and from cluster version 10 on.</param>
internal sealed record GuardedPage(
    IReadOnlyList<StoredEvent> Events, JournalGuard? Guard, StorePoint? Served, JournalPoint? Point);

/// <summary>A state of a journal and of the keys, which later reads can ask for.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Revision">The revision of the keys.</param>
/// <param name="Position">The journal's position.</param>
/// <param name="Deletions">Its count of deletes and purges.</param>
/// <param name="LastRepair">The number of its newest repair.</param>
internal sealed record JournalPoint(ulong ClusterId, long Revision, long Position, long Deletions, long LastRepair);

/// <summary>What a read of a stream or a tag has depended on.</summary>
/// <param name="Name">The stream or the tag. A read of all events has the empty tag.</param>
/// <param name="IsTag">Which of the two.</param>
/// <param name="Position">Of the stream's newest event or fence. For a tag, the journal's.</param>
/// <param name="Highest">The stream's highest sequence number.</param>
/// <param name="DeletedThrough">The stream's events up to this number are deleted.</param>
/// <param name="LastRepair">For a tag, the number of the journal's newest repair.</param>
internal sealed record JournalGuard(
    string Name, bool IsTag, long Position, long Highest, long DeletedThrough, long LastRepair)
{
    /// <summary>For a tag, the journal's count of deletes and purges; null if they are no conflict.</summary>
    public long? Deletions { get; init; }

    /// <summary>
    /// For each stream, the position of the first event that the read has returned. Only their deletion is then a
    /// conflict. If it is empty, any deletion is one.
    /// </summary>
    public IReadOnlyCollection<long> FirstEvents { get; init; } = [];
}

/// <summary>Changes to keys and to one journal.</summary>
/// <param name="Keys">Comparisons, puts and deletes, which may be nested. All comparisons must hold.</param>
internal sealed record JournalCommit(TxnRequest Keys)
{
    /// <summary>The most streams and tags that it guards.</summary>
    public const int MaxGuards = 1024;

    /// <summary>The most <see cref="JournalGuard.FirstEvents"/> of all its guards.</summary>
    public const int MaxFirstEvents = 4096;

    /// <summary>The most streams that it appends to.</summary>
    public const int MaxStreams = 1024;

    /// <summary>The most positions that it skips to reach <see cref="FirstPosition"/>.</summary>
    public const int MaxSkippedPositions = 1 << 16;

    public IReadOnlyCollection<JournalGuard> Guards { get; init; } = [];

    /// <summary>Their events get consecutive positions in this order.</summary>
    public IReadOnlyList<AppendRequest> Appends { get; init; } = [];

    /// <summary>The rules that the writer has run, each with its own version.</summary>
    public IReadOnlyCollection<JournalRuleStatus> Rules { get; init; } = [];

    public RuleUpdate? RuleUpdate { get; init; }

    /// <summary>
    /// The transactions that share it, each as its number of writes of single, ascending keys. Each gets a revision of
    /// its own. Empty if all writes have one revision.
    /// </summary>
    public IReadOnlyList<uint> Steps { get; init; } = [];

    /// <summary>The position of its first event, which the journal must not have reached; 0 for the next.</summary>
    public long FirstPosition { get; init; }
}

/// <summary>Replaces the record of a rule, if that is as expected.</summary>
/// <param name="Expected">Null if there must be none.</param>
/// <param name="Next">Null removes it.</param>
/// <param name="NeedsNoStreams">Whether it is rejected if a stream has the rule's prefix.</param>
internal sealed record RuleUpdate(JournalRuleStatus? Expected, JournalRuleStatus? Next, bool NeedsNoStreams = false);

/// <summary>The result of a commit.</summary>
/// <param name="Outcome">How it has ended.</param>
/// <param name="Position">The journal's position afterwards.</param>
/// <param name="Highest">After a conflict, the highest sequence number of its stream.</param>
internal readonly record struct JournalCommitResult(CommitOutcome Outcome, long Position, long Highest);

/// <summary>How a commit has ended. The numbers are those of journal.proto.</summary>
internal enum CommitOutcome
{
    Done,

    /// <summary>A comparison, a guard or the expected record of a rule does not hold.</summary>
    GuardFailed,

    /// <summary>A stream has used the sequence numbers of an append, or is not at its expected version.</summary>
    Conflict,
}
