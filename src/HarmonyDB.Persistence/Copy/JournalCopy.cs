using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Copies another Akka.Persistence journal and snapshot store into HarmonyDB, with sequence numbers, manifests,
/// writers, tags, timestamps and, where the source has them, the order and the offsets of all events.
/// </summary>
/// <remarks>
/// The target is its own checkpoint: a run that was interrupted, or whose source has grown, is continued by another
/// run. The source is only read. Payloads are deserialized and serialized again, so the ActorSystem needs their types
/// and serializers. Make one run at a time.
/// </remarks>
public sealed class JournalCopy
{
    private const int EnvelopesAtOnce = 500;
    private const int IdsAtOnce = 8;

    private readonly ActorSystem _system;
    private readonly JournalCopyOptions _options;
    private readonly SourcePlugins _source;
    private readonly PluginStore _journal;
    private readonly PluginStore? _snapshots;

    /// <summary>Prepares a copy between the plugins of one ActorSystem.</summary>
    /// <exception cref="ArgumentException">The read journal lacks a query that the copy needs.</exception>
    /// <exception cref="ConfigurationException">
    /// A target is not a plugin of HarmonyDB, or the source's journal is not configured or has event adapters.
    /// </exception>
    public JournalCopy(ActorSystem system, JournalCopyOptions options)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        if (options.Queries is not (ICurrentPersistenceIdsQuery
            and (ICurrentAllEventsQuery or ICurrentEventsByPersistenceIdQuery)))
        {
            throw new ArgumentException(
                "The read journal needs CurrentPersistenceIds, and CurrentAllEvents or CurrentEventsByPersistenceId.",
                nameof(options));
        }

        (_system, _options, _source) = (system, options, new SourcePlugins(system, options));
        Config section = system.Settings.Config.GetConfig(options.JournalPluginId) is { IsEmpty: false } found
            ? found
            : throw new ConfigurationException($"There is no journal \"{options.JournalPluginId}\".");
        if (section.GetConfig("event-adapter-bindings") is { IsEmpty: false } bindings && bindings.AsEnumerable().Any())
        {
            throw new ConfigurationException(
                $"\"{options.JournalPluginId}\" has event adapters, which would change the events. Remove them for "
                + "the copy.");
        }

        _journal = new PluginStore(system, PluginSettings.From(system, options.TargetJournalPluginId));
        _snapshots = options.SnapshotPluginId is null
            ? null
            : new PluginStore(system, PluginSettings.From(system, options.TargetSnapshotPluginId));
    }

    /// <summary>Copies what the target does not have yet: first events, then each id's deletes and snapshots.</summary>
    /// <param name="progress">Is called after each step, never concurrently.</param>
    /// <param name="cancellationToken">Interrupts it. What it has stored is durable, and stays.</param>
    /// <returns>The totals of this run. The copy is complete if the source is idle and no id is behind.</returns>
    /// <exception cref="InvalidOperationException">
    /// The target has other events, or the source is inconsistent.
    /// </exception>
    /// <exception cref="TimeoutException">The source has not responded.</exception>
    /// <exception cref="HarmonyException">There was no quorum for the plugin's <c>call-timeout</c>.</exception>
    public async Task<JournalCopyProgress> RunAsync(
        Action<JournalCopyProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        long position = await PositionAsync(cancellationToken).ConfigureAwait(false);
        await CheckTargetAsync(cancellationToken).ConfigureAwait(false);
        bool keepsOffsets = _options.KeepOffsets && _options.Queries is ICurrentAllEventsQuery
            && (await FirstAsync(Offset.NoOffset(), cancellationToken).ConfigureAwait(false) is not { } first
                || EventCopy.PositionOf(first.Offset) is not null);
        Source<string, NotUsed> ids = ((ICurrentPersistenceIdsQuery)_options.Queries).CurrentPersistenceIds()
            .Concat(Source.From(_options.AdditionalPersistenceIds));
        Source<EventEnvelope, NotUsed> envelopes = _options.Queries is ICurrentAllEventsQuery all
            ? all.CurrentAllEvents(keepsOffsets && position > 0 ? Offset.Sequence(position) : Offset.NoOffset())
            : ids.ConcatMany(id => ((ICurrentEventsByPersistenceIdQuery)_options.Queries)
                .CurrentEventsByPersistenceId(id, 0, long.MaxValue));

        var totals = new JournalCopyProgress(0, 0, 0, 0, keepsOffsets);
        var events = new EventCopy(_source, _journal, position, keepsOffsets);
        await foreach (EventEnvelope[] batch in Read(envelopes, cancellationToken).Chunk(EnvelopesAtOnce)
            .ConfigureAwait(false))
        {
            totals = totals with
            {
                Events = totals.Events + await events.StoreAsync(batch, cancellationToken).ConfigureAwait(false),
            };
            progress?.Invoke(totals);
        }

        var gate = new Lock();
        await Parallel.ForEachAsync(Read(ids, cancellationToken), InParallel(cancellationToken), async (id, token) =>
        {
            bool isLevel = await CopyNumbersAsync(id, token).ConfigureAwait(false);
            int snapshots = isLevel ? await CopySnapshotsAsync(id, token).ConfigureAwait(false) : 0;
            lock (gate)
            {
                totals = totals with
                {
                    Snapshots = totals.Snapshots + snapshots,
                    PersistenceIds = totals.PersistenceIds + 1,
                    IdsBehind = totals.IdsBehind + (isLevel ? 0 : 1),
                };
                progress?.Invoke(totals);
            }
        }).ConfigureAwait(false);
        return totals;
    }

    /// <summary>
    /// Translates an offset that a projection saved from the source, for a copy that has not kept the offsets. Call it
    /// after the copy is complete, and before the application writes to HarmonyDB.
    /// </summary>
    /// <returns>The offset after which HarmonyDB has the events that the source has after the given one.</returns>
    /// <exception cref="InvalidOperationException">
    /// The source has no order of all events, or the copy is incomplete.
    /// </exception>
    public async Task<Offset> MapOffsetAsync(Offset sourceOffset, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(sourceOffset);
        if (await FirstAsync(sourceOffset, cancellationToken).ConfigureAwait(false) is not { } next)
        {
            return Offset.Sequence(await PositionAsync(cancellationToken).ConfigureAwait(false));
        }

        var query =
            new EventQuery { Stream = next.PersistenceId, After = next.SequenceNr - 1, Through = next.SequenceNr };
        return await FindAsync(query, cancellationToken).ConfigureAwait(false) is { } stored
            ? Offset.Sequence(stored.Position - 1)
            : throw new InvalidOperationException(
                $"Event {next.SequenceNr} of {next.PersistenceId} is not copied yet.");
    }

    internal static ParallelOptions InParallel(CancellationToken cancellationToken) =>
        new() { MaxDegreeOfParallelism = IdsAtOnce, CancellationToken = cancellationToken };

    // Events that the application wrote here would take the place of the source's.
    private async Task CheckTargetAsync(CancellationToken cancellationToken)
    {
        if (await FindAsync(new EventQuery { Last = 1 }, cancellationToken).ConfigureAwait(false) is not { } last)
        {
            return;
        }

        (List<IPersistentRepresentation> same, long highest) = await _source
            .ReplayAsync(last.Stream, last.SequenceNumber, last.SequenceNumber, 1, cancellationToken)
            .ConfigureAwait(false);
        if (highest < last.SequenceNumber
            || (same is [var original] && !IsCopy(original, StoredPayload.Decode(last.Data))))
        {
            throw new InvalidOperationException(
                $"The target has event {last.SequenceNumber} of {last.Stream}, which is not from this source. "
                + "Copy into an empty journal.");
        }

        static bool IsCopy(IPersistentRepresentation original, StoredPayload copy) =>
            (original.WriterGuid ?? "") == copy.WriterGuid;
    }

    // Gives the target the id's highest number and its deletes. False if the source has newer events.
    private async Task<bool> CopyNumbersAsync(string id, CancellationToken cancellationToken)
    {
        StreamInfo stored = await _journal.CallAsync(
            "copy", id, s => s.GetAsync(id, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        (List<IPersistentRepresentation> oldest, long highest) =
            await _source.ReplayAsync(id, 1, long.MaxValue, 1, cancellationToken).ConfigureAwait(false);
        if (highest > stored.HighestSequenceNumber)
        {
            (List<IPersistentRepresentation> newer, _) = await _source
                .ReplayAsync(id, stored.HighestSequenceNumber + 1, highest, 1, cancellationToken).ConfigureAwait(false);
            if (newer.Count > 0)
            {
                return false;
            }

            var raise = new AppendRequest(id, []) { FirstSequenceNumber = highest, LastSequenceNumber = highest };
            await _journal.CallAsync("copy", id, s => s.AppendAsync(raise, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }

        long deleted = oldest is [var first, ..] ? first.SequenceNr - 1 : highest;
        if (deleted > stored.DeletedThrough)
        {
            await _journal.CallAsync("copy", id, s => s.DeleteAsync(id, deleted, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }

        return true;
    }

    private async Task<int> CopySnapshotsAsync(string id, CancellationToken cancellationToken)
    {
        int copied = 0;
        for (long through = long.MaxValue; _snapshots is not null && through >= 0;)
        {
            if (await _source.LoadSnapshotAsync(id, through, cancellationToken).ConfigureAwait(false) is not { } found)
            {
                break;
            }

            (long number, long ticks) = (found.Metadata.SequenceNr, found.Metadata.Timestamp.Ticks);
            var same = new SnapshotCriteria
            {
                MinSequenceNumber = number,
                MaxSequenceNumber = number,
                MinTimestamp = ticks,
                MaxTimestamp = ticks,
            };
            if (!await _snapshots.ReadAsync(
                (s, token) => s.ListSnapshotsAsync(id, same, token), isLive: false, cancellationToken)
                .AnyAsync(cancellationToken).ConfigureAwait(false))
            {
                StreamSnapshot snapshot = _snapshots.Serializer.ToSnapshot(found.Metadata, found.Snapshot);
                await _snapshots.CallAsync(
                    "copy", id, s => s.SaveSnapshotAsync(id, snapshot, cancellationToken), cancellationToken)
                    .ConfigureAwait(false);
                copied++;
            }

            through = Math.Min(through, number) - 1;
        }

        return copied;
    }

    private async Task<long> PositionAsync(CancellationToken cancellationToken) =>
        (await _journal.CallAsync("copy", "", s => s.StatisticsAsync(cancellationToken), cancellationToken)
            .ConfigureAwait(false)).Position;

    private ValueTask<StoredEvent?> FindAsync(EventQuery query, CancellationToken cancellationToken) => _journal
        .ReadAsync((streams, token) => streams.ReadAsync(query, token), isLive: false, cancellationToken)
        .SelectMany(page => page)
        .FirstOrDefaultAsync(cancellationToken);

    private ValueTask<EventEnvelope?> FirstAsync(Offset after, CancellationToken cancellationToken) =>
        _options.Queries is ICurrentAllEventsQuery all
            ? Read(all.CurrentAllEvents(after).Take(1), cancellationToken).LastOrDefaultAsync(cancellationToken)
            : throw new InvalidOperationException(
                "The source has no CurrentAllEvents, so its offsets cannot be translated.");

    // Akka.Streams' own enumerator throws if it is moved after its end, as Parallel.ForEachAsync does.
    private async IAsyncEnumerable<T> Read<T>(
        Source<T, NotUsed> source, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (T item in source.RunAsAsyncEnumerable(_system.Materializer())
            .WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            yield return item;
        }
    }
}
