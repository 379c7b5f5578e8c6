using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Stores another journal's events at given positions, in a journal that nothing else writes to.</summary>
/// <param name="target">HarmonyDB's journal.</param>
/// <param name="position">Its position.</param>
internal sealed class EventImporter(PluginStore target, long position)
{
    /// <summary>The highest position that an event can have.</summary>
    public const long MaxPosition = 1L << 62;

    /// <summary>Deleted events are invisible, so the source's last offset is unknown. This is beyond any.</summary>
    public const long MinReservedPositions = 1L << 40;

    private const int MaxImportBytes = 1 << 20;

    /// <summary>The position of the last event that is stored.</summary>
    public long Position => position;

    /// <summary>Stores events whose positions ascend from above <see cref="Position"/>.</summary>
    public async Task StoreAsync(IEnumerable<StoredEvent> events, CancellationToken cancellationToken)
    {
        List<StoredEvent> batch = [];
        long bytes = 0;
        foreach (StoredEvent next in events)
        {
            if (batch.Count > 0 && bytes + next.Data.Length > MaxImportBytes)
            {
                await ImportAsync(batch, cancellationToken).ConfigureAwait(false);
                batch = [];
                bytes = 0;
            }

            batch.Add(next);
            bytes += next.Data.Length;
        }

        if (batch.Count > 0)
        {
            await ImportAsync(batch, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Makes the application's events follow all offsets that the source can have given out.</summary>
    public async Task ReserveOffsetsAsync(CancellationToken cancellationToken)
    {
        long through = Math.Min(MaxPosition, position + Math.Max(MinReservedPositions, position / 4));
        var request = new EventImport(position, []) { ReservedThrough = through };
        EventImportResult result = await target
            .CallAsync("copy", "", streams => streams.ImportAsync(request, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        if (!result.Succeeded)
        {
            throw Rejected();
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
