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
internal sealed class EventCopy(SourcePlugins source, PluginStore target, long position, bool keepsOffsets)
{
    private const int MaxImportBytes = 1 << 20;

    /// <summary>An offset as a position; null if it cannot be one.</summary>
    public static long? PositionOf(Offset offset) =>
        offset is Sequence { Value: >= 1 and <= 1L << 62 and var value } ? value : null;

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

        (List<IPersistentRepresentation> replayed, _) = await source
            .ReplayAsync(
                ofId.Key, stored.HighestSequenceNumber + 1, wanted.Keys.Max(), wanted.Count + 1, cancellationToken)
            .ConfigureAwait(false);
        foreach (IPersistentRepresentation message in replayed)
        {
            (int index, EventEnvelope envelope) = wanted.TryGetValue(message.SequenceNr, out var found)
                ? found
                : throw new InvalidOperationException(
                    $"The source's query has skipped event {message.SequenceNr} of {ofId.Key}. Stop its writers, and "
                    + $"run the copy again with {nameof(JournalCopyOptions.KeepOffsets)} set to false.");
            StreamEvent serialized = target.Serializer.ToEvent(message, envelope.Timestamp);
            events[index] = message.Payload is Tagged ? serialized : serialized with { Tags = envelope.Tags ?? [] };
        }
    }

    private async Task ImportAsync(List<StoredEvent> batch, CancellationToken cancellationToken)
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
            : throw new InvalidOperationException(
                $"The target journal has rejected the events after position {position}: "
                + "something else writes to it, or "
                + "the source's query does not give an id's events in order.");
    }
}
