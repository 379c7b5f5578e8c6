using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>The journal <c>akka.persistence.journal.harmony</c>. Akka.Persistence creates it.</summary>
public sealed class HarmonyJournal : AsyncWriteJournal
{
    private readonly PluginStore _store;

    /// <summary>Creates the journal.</summary>
    /// <param name="config">Its section.</param>
    public HarmonyJournal(Config config)
    {
        _store = new PluginStore(Context.System, PluginSettings.From(Self.Path.Name, config));
    }

    /// <inheritdoc/>
    public override Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) => _store.CallAsync(
        "read_highest",
        persistenceId,
        async streams =>
            (await streams.GetAsync(persistenceId, cancellationToken).ConfigureAwait(false)).HighestSequenceNumber,
        cancellationToken);

    /// <inheritdoc/>
    public override Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var rest = new EventQuery
        {
            Stream = persistenceId,
            After = Math.Max(1, fromSequenceNr) - 1,
            Through = toSequenceNr,
            Limit = max,
        };

        // A member reads its own store without ever yielding, which would hold up this actor and so every write.
        return Task.Run(() => _store.CallAsync("replay", persistenceId, ReplayAsync, CancellationToken.None));

        async Task ReplayAsync(IEventStreams streams)
        {
            await foreach (IReadOnlyList<StoredEvent> page in streams.ReadAsync(rest).ConfigureAwait(false))
            {
                foreach (StoredEvent stored in page)
                {
                    recoveryCallback(_store.Serializer.FromEvent(stored));
                }

                rest = rest with { After = page[^1].SequenceNumber, Limit = rest.Limit - page.Count };
                _store.Telemetry.CountEvents("replayed", page.Count);
            }
        }
    }

    /// <summary>
    /// Healthy if a linearizable read succeeds, degraded without a quorum, unhealthy if the node has stopped.
    /// </summary>
    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(
        CancellationToken cancellationToken = default) =>
        _store.CheckHealthAsync(base.CheckHealthAsync(cancellationToken), cancellationToken);

    /// <inheritdoc/>
    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        try
        {
            var call = new WriteCall(messages, _store);
            return call.PersistenceId is not { } id ? null : await _store
                .CallAsync("write", id, streams => call.StoreAsync(streams, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is InvalidRequestException or not (HarmonyException or OperationCanceledException))
        {
            // One actor's fault, such as a conflict or its event adapter's exception.
            return FailedResults.Of(e);
        }
    }

    /// <inheritdoc/>
    protected override Task DeleteMessagesToAsync(
        string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _store.CallAsync(
            "delete",
            persistenceId,
            streams => streams.DeleteAsync(persistenceId, toSequenceNr, cancellationToken),
            cancellationToken);
}
