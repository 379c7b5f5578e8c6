using HarmonyDB.DataFolder;
using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>What to restore, and as which member. Give at most one target; the default is the newest state.</summary>
public sealed record ArchiveRestoreOptions
{
    /// <summary>
    /// A target by the leader's clock. The result holds no later write, and may lack those of the second before.
    /// It is refused if a wrong clock or a failed leader leaves the state in doubt.
    /// </summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>A target: the last log entry to include.</summary>
    public ulong? Index { get; init; }

    /// <summary>A target: the name of a mark, which must be unique.</summary>
    public string? Mark { get; init; }

    /// <summary>
    /// The timeline. By default it is the current one, or one before it that has the target. It is required for a time
    /// or an index that has different states in two timelines.
    /// </summary>
    public int? Timeline { get; init; }

    /// <summary>
    /// Whether the restored cluster continues the archive, in a new timeline. Stop the old cluster first. Otherwise the
    /// result is a copy that writes nothing to this archive.
    /// </summary>
    public bool TakeOver { get; init; }

    /// <summary>
    /// Whether a takeover proceeds beside a cluster that still uploads, which then forks the archive. Otherwise the
    /// restore first watches a recently written archive for two upload intervals and 2 seconds, and refuses that.
    /// </summary>
    public bool Force { get; init; }

    /// <summary>
    /// Whether content that does not match its recorded state hash is restored anyway, with some wrong data. Checksums
    /// are always verified.
    /// </summary>
    public bool SkipHashCheck { get; init; }

    /// <summary>The member's <c>harmony.name</c>. The default suits a local node and Akka.Cluster.</summary>
    public string Name { get; init; } = "local";

    /// <summary>Where peers reach it, <c>host:port</c>. The default suits a local node and Akka.Cluster.</summary>
    public string RaftAddress { get; init; } = "localhost:4053";

    /// <summary>Where clients reach it, each with <c>http://</c> or <c>https://</c>.</summary>
    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>
    /// With listed members, the raft addresses of the others. They join with empty data directories, and then vote.
    /// </summary>
    public IReadOnlyList<string> OtherMembers { get; init; } = [];

    /// <summary>Called from time to time, on any thread, with the share of the work that is done: 0 to 1.</summary>
    public Action<double>? Progress { get; init; }

    /// <summary>Called on any thread with a sentence for the operator, such as why the restore waits.</summary>
    public Action<string>? Notice { get; init; }
}

/// <summary>What was restored from an archive.</summary>
/// <param name="Timeline">The timeline.</param>
/// <param name="Index">The last log entry that it includes.</param>
/// <param name="Time">The last restore point that it includes. Its state hash was checked.</param>
/// <param name="Member">The first member of the new cluster.</param>
public sealed record ArchiveRestoreResult(int Timeline, ulong Index, DateTimeOffset Time, RestoredMember Member)
{
    /// <summary>What a takeover records, so that its timeline can build on this state.</summary>
    internal TimelineSource? Source { get; init; }
}
