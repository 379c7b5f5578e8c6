namespace HarmonyDB.Keyspace;

/// <summary>The keyspace's metadata at an applied index.</summary>
/// <param name="Revision">The revision of the last command that wrote something.</param>
/// <param name="Hash">Hash of the content.</param>
/// <param name="CompactedRevision">
/// The newest revision that a compaction was requested for, 0 for none. Older ones cannot be read any more.
/// </param>
/// <param name="Swept">The sweep position: compaction has processed all events before it.</param>
internal readonly record struct KeyspaceState(long Revision, StateHash Hash, long CompactedRevision, HistoryKey Swept)
{
    /// <summary>The state of a keyspace to which nothing was ever written.</summary>
    public static KeyspaceState Initial { get; } = new(
        KeyspaceLayout.FirstRevision, default, 0, new HistoryKey(KeyspaceLayout.FirstRevision + 1, 0));

    /// <summary>The cluster version of the last applied configuration. It decides how entries are applied.</summary>
    public int ClusterVersion { get; init; } = Messages.ClusterVersion.V1;

    /// <summary>How entries are applied at that version.</summary>
    public Messages.ReplayRules Replay => new(ClusterVersion);

    /// <summary>The oldest revision that can be read.</summary>
    public long OldestRevision => Math.Max(CompactedRevision, KeyspaceLayout.FirstRevision);

    /// <summary>The oldest revision whose events can be read.</summary>
    public long OldestEventRevision => Math.Max(CompactedRevision, KeyspaceLayout.FirstRevision + 1);

    /// <summary>Whether a compaction has more to do.</summary>
    public bool IsSweeping => Swept.Revision < CompactedRevision;
}
