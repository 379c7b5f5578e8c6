using System.Collections.Concurrent;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Reads the cold pages of log entries on a pool thread while the entries are flushed and replicated, so that the
/// applying thread finds them in memory. It does nothing while the page cache holds all that the node reads.
/// </summary>
internal sealed class LogPrefetcher(NodeFiles files) : IThreadPoolWorkItem
{
    // Beyond these it is too far behind to help, or an entry is mostly values.
    private const int MaxQueuedEntries = 64;
    private const int MaxEntryBytes = 1 << 20;

    private readonly ConcurrentQueue<Entry> _entries = new();
    private readonly EntryPrefetch _prefetch = new();
    private int _queued;

    /// <summary>Takes entries that are being appended to the log. Never waits.</summary>
    public void Add(IReadOnlyList<Entry> entries)
    {
        for (int i = 0; i < entries.Count && _queued < MaxQueuedEntries && files.Store.HasRecentCacheMisses; i++)
        {
            if (entries[i] is { Kind: EntryKind.Command, Payload.Length: <= MaxEntryBytes })
            {
                _entries.Enqueue(entries[i]);
                if (Interlocked.Increment(ref _queued) == 1)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                }
            }
        }
    }

    /// <inheritdoc/>
    void IThreadPoolWorkItem.Execute()
    {
        for (int count = Volatile.Read(ref _queued); count > 0; count = Interlocked.Add(ref _queued, -count))
        {
            var taken = new Entry[count];
            for (int i = 0; i < count; i++)
            {
                _entries.TryDequeue(out taken[i]!);
            }

            Request(taken);
        }
    }

    private void Request(Entry[] entries)
    {
        try
        {
            KeyspaceStateMachine keyspace = files.Keyspace;
            List<Command> commands = [.. entries
                .Where(entry => entry.Index.Value > keyspace.AppliedIndex)
                .SelectMany(entry => CommandBatchDecoder.Decode(entry.Index.Value, entry.Payload).Commands)];
            using ReadTransaction snapshot = files.Store.BeginRead();
            _prefetch.Request(snapshot, keyspace.DeferredIndex, commands);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The store may be closed or out of readers. Corruption is reported by the thread that needs the page.
        }
    }
}
