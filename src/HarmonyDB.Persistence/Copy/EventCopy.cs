using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Stores the events of a source's query. An envelope gives the order, the tags and the time; a replay gives the
/// manifest and the writer, which envelopes lack, and shows whether the query has skipped an event.
/// </summary>
/// <param name="source">The source's journal.</param>
/// <param name="target">HarmonyDB's journal.</param>
/// <param name="position">The target's position.</param>
/// <param name="keepsOffsets">Whether an event's position is its offset in the source.</param>
internal sealed class EventCopy(CopySource source, PluginStore target, long position, bool keepsOffsets)
{
    private const int MaxImportBytes = 1 << 20;

    // Deleted events are invisible, so the source's last offset is unknown. This is beyond any journal's.
    private const long MinReservedPositions = 1L << 40;
    private const long MaxPosition = 1L << 62;

    private long _reserialized;

    /// <summary>How many of the events that it has read were deserialized, and serialized again.</summary>
    public long Reserialized => Interlocked.Read(ref _reserialized);

    /// <summary>An offset as a position; null if it cannot be one.</summary>
    public static long? PositionOf(Offset offset) =>
        offset is Sequence { Value: >= 1 and <= MaxPosition and var value } ? value : null;

    /// <summary>Stores those of the next envelopes that the target does not have.</summary>
    /// <returns>How many it stored.</returns>
    public async Task<int> StoreAsync(EventEnvelope[] envelopes, CancellationToken cancellationToken)
    {
        var events = new StreamEvent?[envelopes.Length];
        await Parallel.ForEachAsync(
            envelopes.Index().GroupBy(e => e.Item.PersistenceId, StringComparer.Ordinal),
            JournalCopy.InParallel(cancellationToken),
            (ofId, token) => ReadAsync(ofId, events, token)).ConfigureAwait(false);

        List<StoredEvent> batch = [];
        long bytes = 0;
        foreach ((EventEnvelope envelope, StreamEvent? e) in envelopes.Zip(events))
        {
            if (e is null)
            {
                continue;
            }

            if (batch.Count > 0 && bytes + e.Data.Length > MaxImportBytes)
            {
                await ImportAsync(batch, cancellationToken).ConfigureAwait(false);
                (batch, bytes) = ([], 0);
            }

            long last = batch.Count > 0 ? batch[^1].Position : position;
            long next = !keepsOffsets ? last + 1
                : PositionOf(envelope.Offset) is { } offset && offset > last ? offset
                : throw new InvalidOperationException(
                    $"The source's offsets do not ascend at event {e.SequenceNumber} of {envelope.PersistenceId}. "
                    + $"Set {nameof(JournalCopyOptions.KeepOffsets)} to false, and run the copy again.");
            batch.Add(
                new StoredEvent(envelope.PersistenceId, next, e.SequenceNumber, e.Timestamp, [.. e.Tags], e.Data));
            bytes += e.Data.Length;
        }

        if (batch.Count > 0)
        {
            await ImportAsync(batch, cancellationToken).ConfigureAwait(false);
        }

        return events.Count(e => e is not null);
    }

    /// <summary>Makes the application's events follow all offsets that the source can have given out.</summary>
    /// <returns>False if the cluster is below version 3, which cannot do that.</returns>
    public async Task<bool> TryReserveOffsetsAsync(CancellationToken cancellationToken)
    {
        long through = Math.Min(MaxPosition, position + Math.Max(MinReservedPositions, position / 4));
        var request = new EventImport(position, []) { ReservedThrough = through };
        try
        {
            EventImportResult result = await target
                .CallAsync("copy", "", streams => streams.ImportAsync(request, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            return result.Succeeded ? true : throw Rejected();
        }
        catch (ClusterVersionException)
        {
            return false;
        }
    }

    // An event that the replay lacks was deleted meanwhile, and stays null.
    private async ValueTask ReadAsync(
        IGrouping<string, (int Index, EventEnvelope Item)> ofId, StreamEvent?[] events,
        CancellationToken cancellationToken)
    {
        StreamInfo stored = await target
            .CallAsync("copy", ofId.Key, streams => streams.GetAsync(ofId.Key, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        var wanted = ofId.Where(e => e.Item.SequenceNr > stored.HighestSequenceNumber)
            .DistinctBy(e => e.Item.SequenceNr)
            .ToDictionary(e => e.Item.SequenceNr);
        if (wanted.Count == 0)
        {
            return;
        }

        List<IPersistentRepresentation> replayed;
        try
        {
            (replayed, _) = await source
                .ReplayAsync(
                    ofId.Key, stored.HighestSequenceNumber + 1, wanted.Keys.Max(), wanted.Count + 1, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (UnreadableEventException e) when (e.Offset is null && wanted.ContainsKey(e.SequenceNr))
        {
            long? offset = PositionOf(wanted[e.SequenceNr].Item.Offset);
            throw new UnreadableEventException("The source's event", ofId.Key, e.SequenceNr, offset, e.InnerException!);
        }

        foreach (IPersistentRepresentation message in replayed)
        {
            (int index, EventEnvelope envelope) = wanted.TryGetValue(message.SequenceNr, out var found)
                ? found
                : throw new InvalidOperationException(
                    $"The source's query has skipped event {message.SequenceNr} of {ofId.Key}. Stop its writers, and "
                    + $"run the copy again with {nameof(JournalCopyOptions.KeepOffsets)} set to false.");
            try
            {
                StreamEvent serialized = target.Serializer.ToEvent(message, envelope.Timestamp);
                IEnumerable<string> tags = message.Payload is Tagged ? serialized.Tags : envelope.Tags ?? [];

                // No query can ask for an empty tag, and HarmonyDB has none.
                events[index] = serialized with { Tags = [.. tags.Where(tag => !string.IsNullOrEmpty(tag))] };
            }
            catch (Exception e)
            {
                throw new UnreadableEventException(
                    "The source's event", ofId.Key, message.SequenceNr, PositionOf(envelope.Offset), e);
            }

            Interlocked.Add(ref _reserialized, CopySource.PayloadOf(message) is RawPayload ? 0 : 1);
        }
    }

    // One by one after a rejection, to name the event that breaks a limit.
    private async Task ImportAsync(List<StoredEvent> batch, CancellationToken cancellationToken)
    {
        try
        {
            await ImportWholeAsync(batch, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidRequestException e) when (batch is [var only])
        {
            throw new InvalidRequestException(
                e.Reason,
                $"Event {only.SequenceNumber} of \"{only.Stream}\" at offset {only.Position} cannot be stored: "
                + e.Message);
        }
        catch (InvalidRequestException)
        {
            foreach (StoredEvent one in batch)
            {
                await ImportAsync([one], cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task ImportWholeAsync(List<StoredEvent> batch, CancellationToken cancellationToken)
    {
        int attempts = 0;
        EventImportResult result = await target.CallAsync(
            "copy",
            batch[0].Stream,
            streams =>
            {
                attempts++;
                return streams.ImportAsync(new EventImport(position, batch), cancellationToken);
            },
            cancellationToken).ConfigureAwait(false);

        // An attempt whose outcome was unknown may have stored it.
        position = result.Succeeded || (attempts > 1 && result.Position == batch[^1].Position)
            ? result.Position
            : throw Rejected();
    }

    private InvalidOperationException Rejected() => new(
        $"The target journal has rejected the events after position {position}: something else writes to it, or the "
        + "source's query does not give an id's events in order.");
}
