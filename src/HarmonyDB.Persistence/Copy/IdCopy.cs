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
            after = await VerifyEventsAsync(after, highest, sourceIsIdle: false).ConfigureAwait(false);
        }
    }

    /// <summary>Only compares the id with an idle source, and changes nothing.</summary>
    public async Task VerifyAsync()
    {
        StreamInfo stored = await CallAsync(journal, s => s.GetAsync(id, cancellationToken)).ConfigureAwait(false);
        (_, long highest) = await source.ReplayAsync(id, 1, 0, 0, cancellationToken).ConfigureAwait(false);
        if (highest != stored.HighestSequenceNumber)
        {
            Differs($"HarmonyDB goes up to event {stored.HighestSequenceNumber}, and the source to {highest}");
        }

        for (long after = 0; after < highest && Difference is null;)
        {
            after = await VerifyEventsAsync(after, highest, sourceIsIdle: true).ConfigureAwait(false);
        }

        if (snapshots is not null)
        {
            await foreach (var (number, original) in DifferentSnapshotsAsync(snapshots).ConfigureAwait(false))
            {
                Differs($"snapshot {number} is {(original is null ? "not in the source" : "missing or different")}");
            }
        }
    }

    private static SnapshotCriteria Exactly(long number) =>
        new() { MinSequenceNumber = number, MaxSequenceNumber = number };

    // Akka.Persistence.Sql does not store an event adapter's manifest, and returns the serializer's in its place.
    private static bool HasManifest(StoredPayload stored, string manifest) =>
        manifest == stored.Manifest || manifest == stored.SerializerManifest;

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
        if (deleted > stored.DeletedThrough)
        {
            await journal.CallAsync("copy", id, s => s.DeleteAsync(id, deleted, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }

        return highest;
    }

    private async Task CopySnapshotsAsync(PluginStore store)
    {
        await foreach (var (number, original) in DifferentSnapshotsAsync(store).ConfigureAwait(false))
        {
            // Without an original, the source has deleted it since an earlier run.
            Task change = original is not null ? SaveAsync(store, original) : store.CallAsync(
                "copy", id, s => s.DeleteSnapshotsAsync(id, Exactly(number), cancellationToken), cancellationToken);
            await change.ConfigureAwait(false);
        }
    }

    // The source's snapshots that are not stored as they are, and then the numbers that the source does not have.
    private async IAsyncEnumerable<(long Number, SelectedSnapshot? Original)> DifferentSnapshotsAsync(PluginStore store)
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
                yield return (number, found);
            }

            through = Math.Min(through, number) - 1;
        }

        foreach (long number in surplus)
        {
            yield return (number, null);
        }
    }

    private async Task SaveAsync(PluginStore store, SelectedSnapshot original)
    {
        StreamSnapshot snapshot;
        try
        {
            snapshot = store.Serializer.ToSnapshot(original.Metadata, original.Snapshot);
        }
        catch (Exception e) when (UnreadableEventException.MayBeCause(e))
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
    private async Task<long> VerifyEventsAsync(long after, long highest, bool sourceIsIdle)
    {
        (List<IPersistentRepresentation> originals, _) = await source
            .ReplayAsync(id, after + 1, highest, CopySource.EventsAtOnce, cancellationToken).ConfigureAwait(false);
        if (originals is [] && !sourceIsIdle)
        {
            return highest;
        }

        // A source that is still running may just have deleted the events before its first.
        after = sourceIsIdle ? after : originals[0].SequenceNr - 1;
        var query = new EventQuery { Stream = id, After = after, Limit = Math.Max(1, originals.Count) };
        List<StoredEvent> copies = await journal
            .ReadAsync((s, token) => s.ReadAsync(query, token), isLive: false, cancellationToken)
            .SelectMany(page => page).ToListAsync(cancellationToken).ConfigureAwait(false);
        for (int index = 0; index < Math.Max(originals.Count, copies.Count); index++)
        {
            Compare(originals.ElementAtOrDefault(index), copies.ElementAtOrDefault(index));
        }

        return originals is [.., var last] ? last.SequenceNr : highest;
    }

    // At most one of the two is null.
    private void Compare(IPersistentRepresentation? original, StoredEvent? copy)
    {
        if (copy is null || copy.SequenceNumber > original?.SequenceNr)
        {
            Differs($"event {original?.SequenceNr} is missing");
        }
        else if (original is null || copy.SequenceNumber < original.SequenceNr)
        {
            Differs($"event {copy.SequenceNumber} at offset {copy.Position} is not in the source");
        }
        else if (!journal.Serializer.Holds(copy.Data, CopySource.PayloadOf(original)))
        {
            Differs($"event {copy.SequenceNumber} at offset {copy.Position} has another payload");
        }
        else if (StoredPayload.Decode(copy.Data) is var stored
            && (!HasManifest(stored, original.Manifest ?? "") || stored.WriterGuid != (original.WriterGuid ?? "")))
        {
            Differs($"event {copy.SequenceNumber} at offset {copy.Position} has another manifest or writer");
        }
    }

    private void Differs(string how) => Difference ??= $"\"{id}\": {how}";

    private Task<T> CallAsync<T>(PluginStore store, Func<IEventStreams, Task<T>> call) =>
        store.CallAsync("copy", id, call, cancellationToken);
}
