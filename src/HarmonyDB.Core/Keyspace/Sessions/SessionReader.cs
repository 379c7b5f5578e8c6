using System.Buffers.Binary;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Reads of the sessions in a snapshot of the store, on the caller's thread.</summary>
internal static class SessionReader
{
    /// <summary>All sessions, in the order of their ids.</summary>
    /// <exception cref="KeyspaceCorruptException">A record is corrupt.</exception>
    public static List<(ulong Id, SessionRecord Record)> All(ReadTransaction transaction)
    {
        var found = new List<(ulong, SessionRecord)>();
        if (transaction.TryOpenTree(KeyspaceLayout.SessionsTree, out var sessions))
        {
            using var cursor = sessions.OpenCursor();
            for (var isAt = cursor.SeekCeiling([]); isAt; isAt = cursor.Next())
            {
                found.Add((ReadId(cursor.Key), SessionRecord.Read(cursor.Value)));
            }
        }

        return found;
    }

    /// <summary>Number of stored runs of results, of all sessions.</summary>
    public static long AnswerRuns(ReadTransaction transaction) =>
        transaction.TryOpenTree(KeyspaceLayout.SessionResultsTree, out var responses) ? responses.Count : 0;

    /// <summary>Adds sessions and their results to a hash of the content.</summary>
    public static void AddTo(ref StateHash hash, ReadTransaction transaction)
    {
        hash.AddTree(transaction, KeyspaceLayout.SessionsTree, KeyspaceLayout.SessionsHashPart);
        hash.AddTree(transaction, KeyspaceLayout.SessionResultsTree, KeyspaceLayout.SessionResultsHashPart);
    }

    /// <summary>Reads the id of a session from the head of a key.</summary>
    /// <exception cref="KeyspaceCorruptException">The key is too short to have one.</exception>
    public static ulong ReadId(ReadOnlySpan<byte> key) => key.Length >= KeyspaceLayout.SessionIdBytes
        ? BinaryPrimitives.ReadUInt64BigEndian(key)
        : throw new KeyspaceCorruptException(
            $"A session has an id of {key.Length} bytes instead of {KeyspaceLayout.SessionIdBytes}.");
}
