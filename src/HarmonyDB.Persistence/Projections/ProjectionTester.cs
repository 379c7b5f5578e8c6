using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>Runs a projection's handler in memory, for unit tests. It needs no ActorSystem and no database.</summary>
/// <remarks>
/// Not thread-safe. Codecs, indexes and the limit of keys apply as in a cluster. The handler gets every event as it is
/// given, but unwrapped if it is <see cref="Tagged"/>.
/// Filters by tag, serializers, event adapters, timeouts and retries play no part.
/// </remarks>
public sealed class ProjectionTester
{
    private readonly Projection _projection;
    private readonly MemoryReader _store = new();
    private readonly Catalog _queues = new(CollectionKeys.Root, []);
    private readonly Dictionary<string, long> _sequenceNumbers = [];

    // Within a transaction, queues use only its clock.
    private readonly TransactionRunner _runner = new(null!, new CollectionOptions());
    private long _position;

    /// <summary>Begins with an empty read model, at position 0.</summary>
    /// <param name="projection">The projection. It is not disposed.</param>
    public ProjectionTester(Projection projection)
    {
        ArgumentNullException.ThrowIfNull(projection);
        _projection = projection;
    }

    /// <summary>As <see cref="CollectionOptions.Strict"/>. If it is false, warnings go to standard error.</summary>
    public bool Strict { get; init; } = true;

    /// <summary>The read model, read-only. Its handles also see later events.</summary>
    /// <exception cref="InvalidOperationException">It is an external projection.</exception>
    public ICollectionScope Model => _projection is ReadModelProjection model
        ? new MemoryView(model.Catalog.With(Policy), _store, null)
        : throw new InvalidOperationException("An external projection has no read model. Check its target.");

    private WritePolicy Policy => new(Strict || _projection is ReadModelProjection { Strict: true });

    /// <summary>Handles events of one persistence id, one at a time, with the next numbers and offsets.</summary>
    /// <exception cref="Exception">What the handler has thrown. That event's writes are discarded.</exception>
    public async Task HandleAsync(string persistenceId, params object[] events)
    {
        ArgumentNullException.ThrowIfNull(events);
        foreach (object next in events)
        {
            long number = _sequenceNumbers.GetValueOrDefault(persistenceId) + 1;
            var offset = new Sequence(_position + 1);
            (object payload, string[] tags) =
                next is Tagged tagged ? (tagged.Payload, tagged.Tags.ToArray()) : (next, []);
            await HandleAsync(new EventEnvelope(offset, persistenceId, number, payload, DateTime.UtcNow.Ticks, tags))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Handles an event whose timestamp, tags or numbers matter.</summary>
    /// <exception cref="Exception">What the handler has thrown. The event's writes are discarded.</exception>
    public async Task HandleAsync(EventEnvelope envelope)
    {
        ArgumentNullException.ThrowIfNull(envelope);
        long position = Math.Max(_position + 1, (envelope.Offset as Sequence)?.Value ?? 0);
        if (_projection is ReadModelProjection readModel)
        {
            var outbox = new WriterOutbox(_queues.With(Policy), _runner, _store, _projection.Keys, journal: "");
            var model = new WriterScope(readModel.Catalog.With(Policy), _store, outbox);
            model.WatchOutsideWrites(readModel.GetType());
            model.Save(position);
            await readModel.HandleAsync(envelope, model, default).ConfigureAwait(false);
            await model.EndAsync().ConfigureAwait(false);
            model.ThrowIfTooLarge();
            _store.Apply([.. model.Writes(), .. outbox.Transaction.Writes.ToOperations()]);
        }
        else
        {
            await ((ExternalProjection)_projection).HandleAsync(new([envelope], _position, position, 1), default)
                .ConfigureAwait(false);
        }

        _position = position;
        _sequenceNumbers[envelope.PersistenceId] = envelope.SequenceNr;
    }

    /// <summary>The items that the handler has left in a queue, by due time, and those of one key in order.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    /// <param name="queue">The queue.</param>
    public Task<IReadOnlyList<QueueItem<T>>> EnqueuedAsync<T>(QueueDefinition<T> queue) =>
        new MemoryView(_queues, _store, _runner).EnqueuedAsync(queue);
}
