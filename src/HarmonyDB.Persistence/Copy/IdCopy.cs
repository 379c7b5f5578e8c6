using Akka.Persistence;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Finishes one persistence id after its events are copied: its highest number, its deletes and its snapshots. Then it
/// compares the id with the source.
/// </summary>
internal sealed class IdCopy(
    string id, CopySource source, PluginStore journal, PluginStore? snapshots, CancellationToken cancellationToken)
{
    /// <summary>Whether the source has events that are newer than the copy. Nothing else is done then.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>Whether the source has deleted the id's newest event, whose offset is therefore unknown.</summary>
    public bool HasDeletedEnd { get; private set; }

    /// <summary>The snapshots that it has stored.</summary>
    public int Snapshots { get; private set; }

    /// <summary>How many of those were deserialized, and serialized again.</summary>
    public int Reserialized { get; private set; }

    /// <summary>The first difference from the source; null if there is none.</summary>
    public string? Difference { get; private set; }

    /// <summary>Does all of it.</summary>
    public async Task RunAsync(bool verifiesEvents)
    {
        long highest = await CopyNumbersAsync().ConfigureAwait(false);
        if (!IsBehind && snapshots is not null)
        {
            await CopySnapshotsAsync(snapshots).ConfigureAwait(false);
        }

        for (long after = 0; !IsBehind && verifiesEvents && after < highest && Difference is null;)
        {
            after = await VerifyEventsAsync(after, highest).ConfigureAwait(false);
        }
    }

    private static SnapshotCriteria Exactly(long number) =>
        new() { MinSequenceNumber = number, MaxSequenceNumber = number };

    // Returns the source's highest number.
    private async Task<long> CopyNumbersAsync()
    {
        StreamInfo stored = await CallAsync(journal, s => s.GetAsync(id, cancellationToken)).ConfigureAwait(false);
        (List<IPersistentRepresentation> oldest, long highest) =
            await source.ReplayAsync(id, 1, long.MaxValue, 1, cancellationToken).ConfigureAwait(false);
        if (highest < stored.HighestSequenceNumber)
        {
            Differs($"the copy goes up to event {stored.HighestSequenceNumber}, and the source only to {highest}");
            return highest;
        }

        if (highest > stored.HighestSequenceNumber)
        {
            (List<IPersistentRepresentation> newer, _) = await source
                .ReplayAsync(id, stored.HighestSequenceNumber + 1, highest, 1, cancellationToken).ConfigureAwait(false);
            IsBehind = newer.Count > 0;
            if (IsBehind)
            {
                return highest;
            }

            var raise = new AppendRequest(id, []) { FirstSequenceNumber = highest, LastSequenceNumber = highest };
            await CallAsync(journal, s => s.AppendAsync(raise, cancellationToken)).ConfigureAwait(false);
        }

        long deleted = oldest is [var first, ..] ? first.SequenceNr - 1 : highest;
        HasDeletedEnd = highest > 0 && deleted == highest;
        if (deleted > stored.DeletedThrough)
        {
            await journal.CallAsync("copy", id, s => s.DeleteAsync(id, deleted, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }

        return highest;
    }

    private async Task CopySnapshotsAsync(PluginStore store)
    {
        HashSet<long> surplus = await store
            .ReadAsync((s, token) => s.ListSnapshotsAsync(id, new(), token), isLive: false, cancellationToken)
            .Select(snapshot => snapshot.SequenceNumber)
            .ToHashSetAsync(cancellationToken: cancellationToken).ConfigureAwait(false);
        for (long through = long.MaxValue; through >= 0;)
        {
            if (await source.LoadSnapshotAsync(id, through, cancellationToken).ConfigureAwait(false) is not { } found)
            {
                break;
            }

            long number = found.Metadata.SequenceNr;
            if (!surplus.Remove(number) || !await IsStoredAsync(store, found).ConfigureAwait(false))
            {
                await SaveAsync(store, found).ConfigureAwait(false);
            }

            through = Math.Min(through, number) - 1;
        }

        // The source has deleted these since an earlier run.
        foreach (long number in surplus)
        {
            await store
                .CallAsync(
                    "copy", id, s => s.DeleteSnapshotsAsync(id, Exactly(number), cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    private async Task SaveAsync(PluginStore store, SelectedSnapshot original)
    {
        StreamSnapshot snapshot;
        try
        {
            snapshot = store.Serializer.ToSnapshot(original.Metadata, original.Snapshot);
        }
        catch (Exception e)
        {
            throw new UnreadableEventException("The source's snapshot", id, original.Metadata.SequenceNr, null, e);
        }

        await store.CallAsync("copy", id, s => s.SaveSnapshotAsync(id, snapshot, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        Snapshots++;
        Reserialized += original.Snapshot is RawPayload ? 0 : 1;
        if (!await IsStoredAsync(store, original).ConfigureAwait(false))
        {
            Differs($"snapshot {snapshot.SequenceNumber} has another payload");
        }
    }

    private async Task<bool> IsStoredAsync(PluginStore store, SelectedSnapshot original)
    {
        SnapshotCriteria same = Exactly(original.Metadata.SequenceNr);
        StreamSnapshot? stored =
            await CallAsync(store, s => s.LoadSnapshotAsync(id, same, cancellationToken)).ConfigureAwait(false);
        return stored?.Timestamp == original.Metadata.Timestamp.Ticks
            && store.Serializer.Holds(stored.Data, original.Snapshot);
    }

    // Compares the next events, and returns the last number that it has compared.
    private async Task<long> VerifyEventsAsync(long after, long highest)
    {
        (List<IPersistentRepresentation> originals, _) = await source
            .ReplayAsync(id, after + 1, highest, CopySource.EventsAtOnce, cancellationToken).ConfigureAwait(false);
        if (originals is [])
        {
            return highest;
        }

        // From the source's first event: a source that is still running may just have deleted earlier ones.
        var query = new EventQuery { Stream = id, After = originals[0].SequenceNr - 1, Limit = originals.Count };
        List<StoredEvent> copies = await journal
            .ReadAsync((s, token) => s.ReadAsync(query, token), isLive: false, cancellationToken)
            .SelectMany(page => page).ToListAsync(cancellationToken).ConfigureAwait(false);
        foreach ((int index, IPersistentRepresentation original) in originals.Index())
        {
            Compare(original, copies.ElementAtOrDefault(index));
        }

        return originals[^1].SequenceNr;
    }

    private void Compare(IPersistentRepresentation original, StoredEvent? copy)
    {
        if (copy is null || copy.SequenceNumber > original.SequenceNr)
        {
            Differs($"event {original.SequenceNr} is missing");
        }
        else if (copy.SequenceNumber < original.SequenceNr)
        {
            Differs($"event {copy.SequenceNumber} at offset {copy.Position} is not in the source");
        }
        else if (!journal.Serializer.Holds(copy.Data, CopySource.PayloadOf(original)))
        {
            Differs($"event {copy.SequenceNumber} at offset {copy.Position} has another payload");
        }
        else if (StoredPayload.Decode(copy.Data) is var stored
            && (stored.Manifest != (original.Manifest ?? "") || stored.WriterGuid != (original.WriterGuid ?? "")))
        {
            Differs($"event {copy.SequenceNumber} at offset {copy.Position} has another manifest or writer");
        }
    }

    private void Differs(string how) => Difference ??= $"\"{id}\": {how}";

    private Task<T> CallAsync<T>(PluginStore store, Func<IEventStreams, Task<T>> call) =>
        store.CallAsync("copy", id, call, cancellationToken);
}
