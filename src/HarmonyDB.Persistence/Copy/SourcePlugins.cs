using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Persistence;

/// <summary>Reads the journal and the snapshot store of one ActorSystem as a recovery does. Thread-safe.</summary>
internal sealed class SourcePlugins(ActorSystem system, JournalCopyOptions options)
{
    private readonly PersistenceExtension _persistence = Akka.Persistence.Persistence.Instance.Apply(system);

    /// <summary>Its ActorSystem.</summary>
    public ActorSystem System => system;

    /// <summary>Reads at most <paramref name="max"/> events within inclusive bounds, and the highest number.</summary>
    public async Task<(List<IPersistentRepresentation> Events, long Highest)> ReplayAsync(
        string id, long from, long to, long max, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<(List<IPersistentRepresentation>, long)>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef collector = system.ActorOf(Props.Create(() => new Collector(done)));
        try
        {
            _persistence.JournalFor(options.JournalPluginId)
                .Tell(new ReplayMessages(from, to, max, id, collector), collector);
            return await done.Task.WaitAsync(options.Timeout, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            system.Stop(collector);
        }
    }

    /// <summary>Loads the newest snapshot up to a sequence number; null if there is none.</summary>
    public async Task<SelectedSnapshot?> LoadSnapshotAsync(string id, long through, CancellationToken cancellationToken)
    {
        var request = new LoadSnapshot(id, new SnapshotSelectionCriteria(through), through);
        object response = await _persistence.SnapshotStoreFor(options.SnapshotPluginId)
            .Ask<object>(request, options.Timeout, cancellationToken).ConfigureAwait(false);
        string which = through == long.MaxValue ? "The newest snapshot" : $"The newest snapshot up to number {through}";
        return response is LoadSnapshotResult result
            ? result.Snapshot
            : throw new InvalidOperationException(
                $"{which} of \"{id}\" cannot be loaded from the source.", (response as LoadSnapshotFailed)?.Cause);
    }

    private sealed class Collector(TaskCompletionSource<(List<IPersistentRepresentation>, long)> done) : UntypedActor
    {
        private readonly List<IPersistentRepresentation> _events = [];

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case ReplayedMessage replayed:
                    _events.Add(replayed.Persistent);
                    break;
                case RecoverySuccess success:
                    done.TrySetResult((_events, success.HighestSequenceNr));
                    break;
                case ReplayMessagesFailure failure:
                    done.TrySetException(failure.Cause);
                    break;
            }
        }
    }
}
