using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// The source of one run of a copy. Its payloads are <see cref="RawPayload"/>s wherever its plugins allow that, and
/// deserialized objects otherwise. Thread-safe.
/// </summary>
internal sealed class CopySource : IAsyncDisposable
{
    /// <summary>The most events that one replay holds in memory.</summary>
    public const int EventsAtOnce = 500;

    private readonly JournalCopyOptions _options;
    private readonly SourcePlugins _plugins;

    // Set for the plugins that are HarmonyDB's own.
    private readonly PluginStore? _ownJournal;
    private readonly PluginStore? _ownSnapshots;

    private SourcePlugins? _raw;
    private bool _hasRawJournal;
    private IReadJournal? _rawQueries;
    private Exception? _rawFailure;

    private CopySource(ActorSystem system, JournalCopyOptions options)
    {
        _options = options;
        _plugins = new SourcePlugins(system, options);
        _ownJournal = OwnStore(options.JournalPluginId);
        _ownSnapshots = OwnStore(options.SnapshotPluginId);

        PluginStore? OwnStore(string? id) => PluginSettings.IsOurs(system.Settings.Config, id)
            ? new PluginStore(system, PluginSettings.From(system, id!))
            : null;
    }

    /// <summary>Whether it has one order of all events.</summary>
    public bool HasAllEvents => _options.Queries is ICurrentAllEventsQuery;

    /// <summary>Opens it.</summary>
    public static async Task<CopySource> OpenAsync(
        ActorSystem system, JournalCopyOptions options, CancellationToken cancellationToken)
    {
        var source = new CopySource(system, options);
        try
        {
            await source.StartRawPluginsAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await source.DisposeAsync().ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
            source._rawFailure = e;
            Logging.GetLogger(system, typeof(JournalCopy)).Warning(
                e, "The source's stored bytes cannot be read, so its payloads are deserialized and serialized again.");
        }

        return source;
    }

    /// <summary>The payload of an event, without its tags.</summary>
    public static object PayloadOf(IPersistentRepresentation message) =>
        message.Payload is Tagged tagged ? tagged.Payload : message.Payload;

    /// <summary>The ids that the source lists and that the options add. An id may come more than once.</summary>
    public IAsyncEnumerable<string> IdsAsync(CancellationToken cancellationToken) =>
        ListedIdsAsync(cancellationToken)
            .Concat(_options.AdditionalPersistenceIds.ToAsyncEnumerable())
            .Concat(_ownSnapshots?.ListAsync(cancellationToken) ?? AsyncEnumerable.Empty<string>())
            .Where(Includes);

    /// <summary>Whether the options select an id.</summary>
    public bool Includes(string id) => _options.Include?.Invoke(id) ?? true;

    /// <summary>The events after an offset; without one order of all events, those of each id in turn.</summary>
    public IAsyncEnumerable<EventEnvelope> EventsAsync(Offset after, CancellationToken cancellationToken)
    {
        ActorSystem system = _rawQueries is null ? _plugins.System : _raw!.System;
        IReadJournal queries = _rawQueries ?? _options.Queries;
        return queries is ICurrentAllEventsQuery all
            ? RunAsync(all.CurrentAllEvents(after), system, cancellationToken).Where(e => Includes(e.PersistenceId))
            : IdsAsync(cancellationToken).Distinct(StringComparer.Ordinal).SelectMany(id => RunAsync(
                ((ICurrentEventsByPersistenceIdQuery)queries).CurrentEventsByPersistenceId(id, 0, long.MaxValue),
                system,
                cancellationToken));
    }

    /// <inheritdoc cref="SourcePlugins.ReplayAsync"/>
    /// <exception cref="UnreadableEventException">One of the events cannot be read.</exception>
    public async Task<(List<IPersistentRepresentation> Events, long Highest)> ReplayAsync(
        string id, long from, long to, long max, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadAsync(id, from, to, max, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OperationCanceledException or TimeoutException or HarmonyException
            or UnreadableEventException) && UnreadableEventException.MayBeCause(e))
        {
            // A source that is down fails here too. Otherwise the shortest range that fails ends at the event.
            long bad = Math.Min(to, (await ReadAsync(id, 1, 0, 0, cancellationToken).ConfigureAwait(false)).Highest);
            for (long good = from - 1; bad - good > 1;)
            {
                long middle = good + ((bad - good) / 2);
                Task attempt = ReadAsync(id, from, middle, max, cancellationToken);
                await attempt.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
                if (attempt.IsCompletedSuccessfully)
                {
                    good = middle;
                }
                else
                {
                    bad = middle;
                }
            }

            // The first failure may be the cause, such as a missing serializer of the application.
            string what = _rawFailure is null
                ? "The source's event"
                : $"The source's stored bytes cannot be copied ({_rawFailure.GetBaseException().Message}). Its event";
            throw new UnreadableEventException(what, id, bad, null, e);
        }
    }

    /// <inheritdoc cref="SourcePlugins.LoadSnapshotAsync"/>
    public async Task<SelectedSnapshot?> LoadSnapshotAsync(string id, long through, CancellationToken cancellationToken)
    {
        if (_ownSnapshots is not null && _options.KeepBytes)
        {
            var criteria = new SnapshotCriteria { MaxSequenceNumber = through };
            StreamSnapshot? stored = await _ownSnapshots
                .CallAsync("copy", id, s => s.LoadSnapshotAsync(id, criteria, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            return stored is null ? null : new SelectedSnapshot(
                new SnapshotMetadata(id, stored.SequenceNumber, new DateTime(stored.Timestamp, DateTimeKind.Utc)),
                RawPayload.Of(StoredPayload.Decode(stored.Data)));
        }

        // A store in memory has nothing in the raw system, and one that finds serializers by type gives objects.
        SelectedSnapshot? raw =
            await TryRawAsync(plugins => plugins.LoadSnapshotAsync(id, through, cancellationToken))
                .ConfigureAwait(false);
        return raw is { Snapshot: RawPayload }
            ? raw
            : await _plugins.LoadSnapshotAsync(id, through, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        ActorSystem? raw = _raw?.System;
        _raw = null;
        _rawQueries = null;
        _hasRawJournal = false;
        await (raw?.Terminate() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    // Akka.Streams' own enumerator throws if it is moved after its end, and does not stop its stream when disposed.
    private static async IAsyncEnumerable<T> RunAsync<T>(
        Source<T, NotUsed> source, ActorSystem system, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using ActorMaterializer materializer = ActorMaterializer.Create(system);
        await foreach (T item in source.RunAsAsyncEnumerable(materializer)
            .WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            yield return item;
        }
    }

    private IAsyncEnumerable<string> ListedIdsAsync(CancellationToken cancellationToken) => RunAsync(
        ((ICurrentPersistenceIdsQuery)_options.Queries).CurrentPersistenceIds(), _plugins.System, cancellationToken);

    private async Task StartRawPluginsAsync(CancellationToken cancellationToken)
    {
        if (!_options.KeepBytes || _ownJournal is not null)
        {
            return;
        }

        _raw = new SourcePlugins(RawSystem.Start(_plugins.System, _options.JournalPluginId), _options);
        if (await ListedIdsAsync(cancellationToken).FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false)
            is not { } id)
        {
            return;
        }

        // A journal in memory is empty in the raw system.
        (_, long highest) = await _plugins.ReplayAsync(id, 1, 0, 0, cancellationToken).ConfigureAwait(false);
        (_, long rawHighest) = await _raw.ReplayAsync(id, 1, 0, 0, cancellationToken).ConfigureAwait(false);
        _hasRawJournal = rawHighest > 0 && rawHighest >= highest;
        _rawQueries = _hasRawJournal
            ? RawSystem.Counterpart(_raw.System, _plugins.System, _options.Queries, _options.JournalPluginId)
            : null;

        // A plugin that needs its deserialized objects fails here, before anything is copied.
        if (_rawQueries is not null)
        {
            await EventsAsync(Offset.NoOffset(), cancellationToken).AnyAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    // After a failure the ordinary plugins are asked. If the data is unreadable, they fail too.
    private async Task<T?> TryRawAsync<T>(Func<SourcePlugins, Task<T>> read)
    {
        try
        {
            return _raw is null ? default : await read(_raw).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OperationCanceledException or TimeoutException))
        {
            return default;
        }
    }

    private async Task<(List<IPersistentRepresentation> Events, long Highest)> ReadAsync(
        string id, long from, long to, long max, CancellationToken cancellationToken)
    {
        if (_ownJournal is not null && _options.KeepBytes)
        {
            return await _ownJournal.CallAsync("copy", id, ReadOwnAsync, cancellationToken).ConfigureAwait(false);
        }

        if (_hasRawJournal
            && await TryRawAsync(plugins => plugins.ReplayAsync(id, from, to, max, cancellationToken))
                .ConfigureAwait(false) is { Events: not null } raw
            && raw.Events.TrueForAll(message => PayloadOf(message) is RawPayload))
        {
            return raw;
        }

        return await _plugins.ReplayAsync(id, from, to, max, cancellationToken).ConfigureAwait(false);

        async Task<(List<IPersistentRepresentation>, long)> ReadOwnAsync(IEventStreams streams)
        {
            StreamInfo stream = await streams.GetAsync(id, cancellationToken).ConfigureAwait(false);
            var query = new EventQuery { Stream = id, After = from - 1, Through = to, Limit = max };
            List<IPersistentRepresentation> events = await streams.ReadAsync(query, cancellationToken)
                .SelectMany(page => page).Select(_ownJournal!.Serializer.FromEventAsRaw)
                .ToListAsync(cancellationToken).ConfigureAwait(false);
            return (events, stream.HighestSequenceNumber);
        }
    }
}
