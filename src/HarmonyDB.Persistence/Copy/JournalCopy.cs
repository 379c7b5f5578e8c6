using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Copies another Akka.Persistence journal and snapshot store into HarmonyDB, with sequence numbers, manifests,
/// writers, tags, timestamps and, where the source has them, the order and the offsets of all events.
/// </summary>
/// <remarks>
/// The target is its own checkpoint: a run that was interrupted, or whose source has grown, is continued by another
/// run. The source is only read. The ActorSystem needs the application's serializers, and the types of the payloads
/// that cannot keep their bytes. Make one run at a time. A later run deletes the snapshots that the source has deleted.
/// Tags are those that the source's queries return, without empty ones. Where offsets are kept, the application's first
/// event gets one at least 2^40 beyond the copied ones. A read journal may wait only briefly for its journal's start,
/// so recover any id first.
/// </remarks>
public sealed class JournalCopy
{
    private const int IdsAtOnce = 8;

    private readonly ActorSystem _system;
    private readonly JournalCopyOptions _options;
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

        _system = system;
        _options = options;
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

    /// <summary>
    /// Copies what the target does not have yet: first events, then each id's deletes and snapshots. It ends by
    /// comparing each id with the source.
    /// </summary>
    /// <param name="progress">Is called after each step, never concurrently.</param>
    /// <param name="cancellationToken">Interrupts it. What it has stored is durable, and stays.</param>
    /// <returns>The totals of this run. The copy is complete if the source is idle and no id is behind.</returns>
    /// <exception cref="InvalidOperationException">
    /// The target has other events, or the source is inconsistent.
    /// </exception>
    /// <exception cref="JournalCopyException">The copy differs from the source.</exception>
    /// <exception cref="UnreadableEventException">An event of the source cannot be read or serialized.</exception>
    /// <exception cref="TimeoutException">The source has not responded.</exception>
    /// <exception cref="HarmonyException">There was no quorum for the plugin's <c>request-timeout</c>.</exception>
    public async Task<JournalCopyProgress> RunAsync(
        Action<JournalCopyProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        await LeaveContext();
        CopySource source = await CopySource.OpenAsync(_system, _options, cancellationToken).ConfigureAwait(false);
        await using var disposal = source.ConfigureAwait(false);
        await CheckTargetAsync(source, cancellationToken).ConfigureAwait(false);
        JournalCopyProgress totals;
        try
        {
            totals = await CopyEventsAsync(source, progress, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OperationCanceledException or TimeoutException or HarmonyException
            or UnreadableEventException))
        {
            await ThrowIfAnEventIsUnreadableAsync(source, cancellationToken).ConfigureAwait(false);
            throw;
        }

        return await VisitIdsAsync(
                source, id => id.RunAsync(_options.VerifyEvents), totals, progress, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Compares the source with HarmonyDB, and changes neither: each id's highest number, its events' numbers, payloads
    /// and writers, and its snapshots. Both must be idle. It also checks a copy that was made out of HarmonyDB.
    /// </summary>
    /// <returns>The number of persistence ids, which are all equal.</returns>
    /// <exception cref="JournalCopyException">They differ.</exception>
    /// <exception cref="UnreadableEventException">An event of the source cannot be read.</exception>
    /// <exception cref="TimeoutException">The source has not responded.</exception>
    /// <exception cref="HarmonyException">There was no quorum for the plugin's <c>request-timeout</c>.</exception>
    public async Task<long> VerifyAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext();
        CopySource source = await CopySource.OpenAsync(_system, _options, cancellationToken).ConfigureAwait(false);
        await using var disposal = source.ConfigureAwait(false);
        var none = new JournalCopyProgress(0, 0, 0, 0, OffsetsKept: false);
        JournalCopyProgress totals = await VisitIdsAsync(
                source, id => id.VerifyAsync(), none, progress: null, cancellationToken)
            .ConfigureAwait(false);
        return totals.PersistenceIds;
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
        if (_options.Queries is not ICurrentAllEventsQuery)
        {
            throw new InvalidOperationException(
                "The source has no CurrentAllEvents, so its offsets cannot be translated.");
        }

        await LeaveContext();
        CopySource source = await CopySource.OpenAsync(_system, _options, cancellationToken).ConfigureAwait(false);
        await using var disposal = source.ConfigureAwait(false);
        if (await source.EventsAsync(sourceOffset, cancellationToken).FirstOrDefaultAsync(cancellationToken)
            .ConfigureAwait(false) is not { } next)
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

    // Async LINQ and Akka.Streams would post to the caller's synchronization context.
    private static ConfiguredTaskAwaitable LeaveContext() =>
        Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

    // Events that the application wrote here would replace the source's.
    private async Task CheckTargetAsync(CopySource source, CancellationToken cancellationToken)
    {
        if (await FindAsync(new EventQuery { Last = 1 }, cancellationToken).ConfigureAwait(false) is not { } last)
        {
            return;
        }

        (List<IPersistentRepresentation> same, long highest) = await source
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

    private async Task<JournalCopyProgress> CopyEventsAsync(
        CopySource source, Action<JournalCopyProgress>? progress, CancellationToken cancellationToken)
    {
        long position = await PositionAsync(cancellationToken).ConfigureAwait(false);
        bool keepsOffsets = _options.KeepOffsets && source.HasAllEvents
            && await source.EventsAsync(Offset.NoOffset(), cancellationToken).Take(1)
                .AllAsync(first => EventCopy.PositionOf(first.Offset) is not null, cancellationToken)
                .ConfigureAwait(false);
        Offset after = keepsOffsets && position > 0 ? Offset.Sequence(position) : Offset.NoOffset();
        var totals = new JournalCopyProgress(0, 0, 0, 0, keepsOffsets);
        var importer = new EventImporter(_journal, position);
        var events = new EventCopy(source, _journal, importer, keepsOffsets);
        await foreach (EventEnvelope[] batch in source.EventsAsync(after, cancellationToken)
            .Chunk(CopySource.EventsAtOnce).ConfigureAwait(false))
        {
            int stored = await events.StoreAsync(batch, cancellationToken).ConfigureAwait(false);
            totals = totals with { Events = totals.Events + stored, Reserialized = events.Reserialized };
            progress?.Invoke(totals);
        }

        if (keepsOffsets)
        {
            await importer.ReserveOffsetsAsync(cancellationToken).ConfigureAwait(false);
        }

        return totals;
    }

    // A query that fails does not say on which event. A replay of what is left to copy does.
    private async Task ThrowIfAnEventIsUnreadableAsync(CopySource source, CancellationToken cancellationToken)
    {
        await foreach (string id in source.IdsAsync(cancellationToken).Distinct(StringComparer.Ordinal)
            .ConfigureAwait(false))
        {
            StreamInfo stored = await _journal
                .CallAsync("copy", id, s => s.GetAsync(id, cancellationToken), cancellationToken).ConfigureAwait(false);
            for (long after = stored.HighestSequenceNumber; after < long.MaxValue;)
            {
                (List<IPersistentRepresentation> events, _) = await source
                    .ReplayAsync(id, after + 1, long.MaxValue, CopySource.EventsAtOnce, cancellationToken)
                    .ConfigureAwait(false);
                after = events is [.., var last] ? last.SequenceNr : long.MaxValue;
            }
        }
    }

    private async Task<JournalCopyProgress> VisitIdsAsync(
        CopySource source,
        Func<IdCopy, Task> visit,
        JournalCopyProgress totals,
        Action<JournalCopyProgress>? progress,
        CancellationToken cancellationToken)
    {
        // With the target's ids: the source no longer lists one whose events it has deleted since an earlier run.
        HashSet<string> ids = await source.IdsAsync(cancellationToken)
            .Concat(_journal.ListAsync(cancellationToken))
            .Concat(_snapshots?.ListAsync(cancellationToken) ?? AsyncEnumerable.Empty<string>())
            .Where(source.Includes)
            .ToHashSetAsync(StringComparer.Ordinal, cancellationToken).ConfigureAwait(false);
        List<string> differences = [];
        long differentIds = 0;
        await Parallel.ForEachAsync(ids, InParallel(cancellationToken), async (id, token) =>
        {
            var copy = new IdCopy(id, source, _journal, _snapshots, token);
            await visit(copy).ConfigureAwait(false);
            lock (differences)
            {
                if (copy.Difference is not null && ++differentIds <= JournalCopyException.MaxDifferences)
                {
                    differences.Add(copy.Difference);
                }

                totals = totals with
                {
                    Snapshots = totals.Snapshots + copy.Snapshots,
                    Reserialized = totals.Reserialized + copy.Reserialized,
                    PersistenceIds = totals.PersistenceIds + 1,
                    IdsBehind = totals.IdsBehind + (copy.IsBehind ? 1 : 0),
                };
                progress?.Invoke(totals);
            }
        }).ConfigureAwait(false);
        return differentIds == 0 ? totals : throw new JournalCopyException(totals, differentIds, differences);
    }

    private async Task<long> PositionAsync(CancellationToken cancellationToken) =>
        (await _journal.CallAsync("copy", "", s => s.StatisticsAsync(cancellationToken), cancellationToken)
            .ConfigureAwait(false)).Position;

    private ValueTask<StoredEvent?> FindAsync(EventQuery query, CancellationToken cancellationToken) => _journal
        .ReadAsync((streams, token) => streams.ReadAsync(query, token), isLive: false, cancellationToken)
        .SelectMany(page => page)
        .FirstOrDefaultAsync(cancellationToken);
}
