using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Chooses the session that makes room for a new one. Nodes and network clients have separate limits. Among clients,
/// the login with the most sessions loses one, so no login can push another below its own share.
/// </summary>
internal static class SessionEviction
{
    /// <summary>The session to end; null if there is room.</summary>
    /// <param name="sessions">The tree <see cref="KeyspaceLayout.SessionsTree"/>.</param>
    /// <param name="owner">The login that registers a session; null for a node.</param>
    public static ulong? Choose(TreeWriter sessions, string? owner)
    {
        int limit = owner is null ? KeyspaceLayout.SessionsMax : KeyspaceLayout.MaxClientSessions;
        if (sessions.Count < limit)
        {
            return null;
        }

        // The new session counts for its owner, who also loses a tie.
        Dictionary<string, Share> shares = ReadShares(sessions, ofClients: owner is not null);
        return shares.Values.Sum(share => share.Count) < limit
            ? null
            : shares.MinBy(s => (-s.Value.Count - (s.Key == owner ? 1 : 0), s.Key != owner, s.Value.Oldest))
                .Value.Oldest.Id;
    }

    private static Dictionary<string, Share> ReadShares(TreeWriter sessions, bool ofClients)
    {
        Dictionary<string, Share> shares = [];
        using Cursor cursor = sessions.OpenCursor();
        for (bool found = cursor.SeekCeiling([]); found; found = cursor.Next())
        {
            ulong id = SessionReader.ReadId(cursor.Key);
            if (SessionRules.IsOfClient(id) == ofClients)
            {
                var record = SessionRecord.Read(cursor.Value);
                (ulong, ulong) age = (record.LastUsed, id);
                shares[record.Owner] = shares.TryGetValue(record.Owner, out Share share)
                    ? new Share(share.Count + 1, age.CompareTo(share.Oldest) < 0 ? age : share.Oldest)
                    : new Share(1, age);
            }
        }

        return shares;
    }

    // One owner's sessions, and the least recently used of them.
    private readonly record struct Share(int Count, (ulong LastUsed, ulong Id) Oldest);
}
