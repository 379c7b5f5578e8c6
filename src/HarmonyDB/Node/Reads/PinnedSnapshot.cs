using HarmonyDB.Client;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>A snapshot of the store that stays open while a large response is sent from it.</summary>
/// <remarks>
/// For one thread at a time. The store cannot reuse the snapshot's pages, so reading ends after
/// <c>harmony.snapshot.pin-timeout</c>.
/// </remarks>
internal sealed class PinnedSnapshot(LocalNode node, NodeIncarnation incarnation) : IDisposable
{
    private readonly ReadTransaction _snapshot = node.BeginRead(incarnation);
    private readonly long _pinnedAt = TimeProvider.System.GetTimestamp();

    /// <summary>Reads with the error handling of every other read.</summary>
    public TResult Read<TResult>(Func<ReadTransaction, TResult> read) => node.Read(incarnation, _snapshot, read);

    /// <summary>Enumerates keys that are read lazily from this snapshot.</summary>
    /// <exception cref="NodeTimeoutException">The snapshot has been open for too long.</exception>
    public IEnumerable<KeyValue> Guard(IEnumerable<KeyValue> keyValues)
    {
        using IEnumerator<KeyValue> enumerator = keyValues.GetEnumerator();
        Func<ReadTransaction, bool> moveNext = _ => enumerator.MoveNext();
        while (Read(moveNext))
        {
            yield return TimeProvider.System.GetElapsedTime(_pinnedAt) < node.Settings.SnapshotPinTimeout
                ? enumerator.Current
                : throw new NodeTimeoutException("The response was not read within harmony.snapshot.pin-timeout.");
        }
    }

    public void Dispose() => _snapshot.Dispose();
}
