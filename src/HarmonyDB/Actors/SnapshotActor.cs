using Akka.Actor;
using HarmonyDB.DataFolder;
using HarmonyDB.Dispatch;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Actors;

/// <summary>
/// Reads outgoing snapshots from the store, and stages and verifies an incoming one. It has its own thread, so it
/// delays neither applying nor heartbeats. The replica makes all decisions. Any exception stops the node.
/// </summary>
internal sealed class SnapshotActor : ReplicaPartActor
{
    private readonly NodeFiles _files;
    private readonly IncomingSnapshot _incoming;
    private readonly Dictionary<ulong, SnapshotSource> _sources = [];

    /// <summary>Creates the actor for an open data directory.</summary>
    /// <param name="files">The directory.</param>
    /// <param name="stopping">
    /// Cancelled when the actor is to stop, which it can only between two messages: ends a verification.
    /// </param>
    /// <param name="checksHash">Whether an incoming snapshot must match its recorded state hash.</param>
    public SnapshotActor(NodeFiles files, CancellationToken stopping, bool checksHash)
    {
        _files = files;
        _incoming = files.CreateIncomingSnapshot();
        _incoming.ChecksHash = checksHash;
        Receive<OpenSnapshotEffect>(open => Sender.Tell(Open(open.TransferId)));
        Receive<ReadSnapshotEffect>(read =>
        {
            if (_sources.TryGetValue(read.TransferId, out SnapshotSource? source))
            {
                _ = ReadAsync(read, source, Sender, Self);
            }
        });
        Receive<CloseSnapshotEffect>(close =>
        {
            if (_sources.Remove(close.TransferId, out SnapshotSource? source))
            {
                source.Dispose();
            }

            if (close.WasRejected)
            {
                Context.ActorSelection("../housekeeping").Tell(new ScanStore());
            }
        });
        Receive<WriteSnapshotEffect>(write => ReportWritten(_incoming.Write(write)));
        Receive<ResumeSnapshotEffect>(resume => Verify(() => ReportWritten(_incoming.Resume(resume, stopping))));
        Receive<CheckSnapshotEffect>(check => Verify(() => ReportChecked(_incoming.Check(check, stopping))));
        Receive<DiscardSnapshotEffect>(_ => _incoming.Discard());
        Receive<Status.Failure>(failure =>
        {
            files.Findings.Confirm(failure.Cause as StoreDamagedException
                ?? throw new InvalidOperationException("Reading the store for a snapshot failed.", failure.Cause));
            Sender.Tell(new SnapshotReadFailed(((ReadSnapshotEffect)failure.State).TransferId));
        });
    }

    /// <summary>Props with the dispatcher this actor needs.</summary>
    public static Props Props(NodeFiles files, CancellationToken stopping = default, bool checksHash = true) =>
        Akka.Actor.Props.Create(() => new SnapshotActor(files, stopping, checksHash))
            .WithDispatcher(NodeDispatchers.Snapshots);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _incoming.Dispose();
        foreach (SnapshotSource source in _sources.Values)
        {
            source.Dispose();
        }
    }

    private static void Verify(Action verification)
    {
        try
        {
            verification();
        }
        catch (OperationCanceledException)
        {
            // The node stops. Its next start resumes or deletes the snapshot.
        }
    }

    // The chunks go straight to the replica, which ignores those of a transfer that it has closed.
    private static async Task ReadAsync(ReadSnapshotEffect read, SnapshotSource source, IActorRef raft, IActorRef self)
    {
        try
        {
            bool isEnd = false;
            for (int i = 0; i < read.Chunks && !isEnd; i++)
            {
                (byte[] data, isEnd) = await source.ReadAsync().ConfigureAwait(false);
                raft.Tell(new SnapshotRead(read.TransferId, data, isEnd), self);
            }
        }
        catch (OperationCanceledException)
        {
            // The source was closed.
        }
        catch (Exception e)
        {
            self.Tell(new Status.Failure(e, read), raft);
        }
    }

    private SnapshotOpened Open(ulong transferId)
    {
        try
        {
            Store store = _files.Store;
            long totalBytes = SnapshotSource.EstimateBytes(store);
            var source = new SnapshotSource(store);
            _sources.Add(transferId, source);
            return new SnapshotOpened(transferId, source.Index, totalBytes);
        }
        catch (TooManyReadersException)
        {
            // The replica treats a state at entry 0 as unusable, and tries again later.
            return new SnapshotOpened(transferId, LogIndex.Zero, 0);
        }
    }

    private void ReportWritten(string? problem)
    {
        if (problem is null)
        {
            Sender.Tell(new SnapshotWritten(_incoming.LengthBytes));
        }
        else
        {
            ReportChecked(problem);
        }
    }

    private void ReportChecked(string? problem) => Sender.Tell(new SnapshotChecked(problem, _incoming.Room));
}
