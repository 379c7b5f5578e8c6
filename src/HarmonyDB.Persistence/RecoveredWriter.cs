using System.Runtime.CompilerServices;
using Akka.Actor;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// One incarnation of a persistent actor, and the history that it has recovered and written. The journal and the
/// snapshot store find it by the actor's reference, and it lives as long as that reference. Thread-safe.
/// </summary>
internal sealed class RecoveredWriter
{
    private static readonly ConditionalWeakTable<IActorRef, RecoveredWriter> ByActor = [];

    private readonly PluginStore _journal;
    private readonly string _persistenceId;
    private readonly Lock _gate = new();

    private RecoveredWriter(PluginStore journal, string persistenceId)
    {
        _journal = journal;
        _persistenceId = persistenceId;
    }

    /// <summary>The version of the stream that the actor's state is built on; null until it has been read.</summary>
    public StreamVersion? Version
    {
        get
        {
            lock (_gate)
            {
                return field;
            }
        }

        set
        {
            lock (_gate)
            {
                field = value;
            }
        }
    }

    /// <summary>Starts an incarnation. Null for an actor on another node, which has no lasting reference here.</summary>
    public static RecoveredWriter? Recover(IActorRef actor, PluginStore journal, string persistenceId)
    {
        if (actor is not IActorRefScope { IsLocal: true })
        {
            return null;
        }

        var writer = new RecoveredWriter(journal, persistenceId);
        ByActor.AddOrUpdate(actor, writer);
        return writer;
    }

    /// <summary>An actor's current incarnation; null if it has not recovered.</summary>
    public static RecoveredWriter? Of(IActorRef? actor) =>
        actor is not null && ByActor.TryGetValue(actor, out RecoveredWriter? writer) ? writer : null;

    /// <summary>Whether it has recovered this id from this journal.</summary>
    public bool Writes(PluginStore journal, string persistenceId) =>
        journal == _journal && persistenceId == _persistenceId;

    /// <summary>
    /// Stops a snapshot or a delete of an actor whose events a restore has lost. The snapshot would hide the restored
    /// events, and the delete would rely on a snapshot that may be lost too.
    /// </summary>
    /// <exception cref="WriterConflictException">They are lost.</exception>
    public async Task ThrowIfLostAsync(string persistenceId, CancellationToken cancellationToken)
    {
        if (persistenceId == _persistenceId && Version is { Position: > 0 and long position } version
            && await _journal.Streams.FindLossAsync(position, cancellationToken).ConfigureAwait(false) is not null)
        {
            StreamInfo stored = await _journal.Streams.GetAsync(persistenceId, cancellationToken).ConfigureAwait(false);
            _journal.Telemetry.CountConflict();
            throw new WriterConflictException(
                persistenceId, version.HighestSequenceNumber, stored.HighestSequenceNumber);
        }
    }
}
