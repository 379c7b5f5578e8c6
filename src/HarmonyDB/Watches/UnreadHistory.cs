using System.Collections.Concurrent;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Watches;

/// <summary>
/// What compactions took away before watchers were told of it: a snapshot from just before each, until the
/// <see cref="WatchHub"/> has read it. So a watcher that keeps up loses nothing, however near to the newest revision
/// the history is compacted (S3).
/// </summary>
/// <remarks>
/// Snapshots may be kept from any thread; the hub's thread reads them. There are at most
/// <see cref="SnapshotsMaximum"/>: if compactions follow each other faster than the hub gets to read, watchers find out
/// from the history what they have lost.
/// </remarks>
internal sealed class UnreadHistory : IDisposable
{
    /// <summary>Most snapshots that are kept.</summary>
    public const int SnapshotsMaximum = 16;

    private readonly ConcurrentQueue<ReadTransaction> _snapshots = new();

    /// <summary>
    /// Keeps a snapshot, and disposes it later. To be called before the compaction can be seen by readers of the store.
    /// </summary>
    public void Keep(ReadTransaction snapshot)
    {
        if (_snapshots.Count < SnapshotsMaximum)
        {
            _snapshots.Enqueue(snapshot);
        }
        else
        {
            snapshot.Dispose();
        }
    }

    /// <summary>
    /// Tells watchers of all that is kept. To be called when a newer snapshot is open already, and before it is
    /// published: then all that its compactions took away is here.
    /// </summary>
    public void PublishTo(WatchHub hub)
    {
        while (_snapshots.TryDequeue(out var snapshot))
        {
            using (snapshot)
            {
                while (hub.Publish(snapshot))
                {
                }
            }
        }
    }

    /// <summary>Lets go of all that is kept.</summary>
    public void Dispose()
    {
        while (_snapshots.TryDequeue(out var snapshot))
        {
            snapshot.Dispose();
        }
    }
}
