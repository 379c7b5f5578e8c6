using HarmonyDB.DataFolder;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// Simulates SnapshotActor: reads the store for other members, and writes and verifies incoming snapshots, in request
/// order.
/// </summary>
internal sealed class SimulatedSnapshots : IDisposable
{
    // Simulated stores are small, and a crash should still find part of a snapshot flushed.
    private const int FlushEveryBytes = 32 << 10;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedNode _node;
    private readonly NodeFiles _files;
    private readonly IncomingSnapshot _incoming;
    private readonly SimulatedRandom _random;
    private readonly Dictionary<ulong, MemoryStream> _sources = [];
    private readonly Queue<ReplicaEffect> _waiting = new();
    private bool _isBusy;

    /// <summary>Creates it over an open data directory.</summary>
    public SimulatedSnapshots(ClusterSimulation simulation, SimulatedNode node, NodeFiles files, SimulatedRandom random)
    {
        _simulation = simulation;
        _node = node;
        _files = files;
        _incoming = files.CreateIncomingSnapshot(FlushEveryBytes);
        _random = random;
    }

    /// <summary>Queues an effect; it is executed after all earlier ones.</summary>
    public void Add(ReplicaEffect effect)
    {
        _waiting.Enqueue(effect);
        Continue();
    }

    /// <summary>Executes the effect that is due, and reports it.</summary>
    public void Done(Replica replica)
    {
        _isBusy = false;
        switch (_waiting.Dequeue())
        {
            case OpenSnapshotEffect open:
                try
                {
                    replica.SnapshotOpened(open.TransferId, Open(open.TransferId), _sources[open.TransferId].Length);
                }
                catch (StoreDamagedException damage)
                {
                    _files.Findings.Confirm(damage);
                    replica.SnapshotReadFailed(open.TransferId);
                }

                break;
            case ReadSnapshotEffect read when _sources.TryGetValue(read.TransferId, out MemoryStream? source):
                Read(read, source, replica);
                break;
            case CloseSnapshotEffect close when _sources.Remove(close.TransferId, out MemoryStream? source):
                _simulation.SpareStreams.Push(source);
                break;
            case WriteSnapshotEffect write:
                Report(_incoming.Write(write), replica);
                break;
            case ResumeSnapshotEffect resume:
                Report(_incoming.Resume(resume), replica);
                break;
            case CheckSnapshotEffect check:
                replica.SnapshotChecked(_incoming.Check(check), _incoming.Room);
                break;
            case DiscardSnapshotEffect:
                _incoming.Discard();
                break;
        }

        Continue();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _incoming.Dispose();
        foreach (MemoryStream source in _sources.Values)
        {
            _simulation.SpareStreams.Push(source);
        }

        _sources.Clear();
    }

    private static void Read(ReadSnapshotEffect read, MemoryStream source, Replica replica)
    {
        for (int i = 0; i < read.Chunks && source.Position < source.Length; i++)
        {
            int length = (int)Math.Min(SnapshotWindow.ChunkBytes, source.Length - source.Position);
            byte[] part = GC.AllocateUninitializedArray<byte>(length);
            source.ReadExactly(part);
            replica.SnapshotRead(read.TransferId, part, source.Position == source.Length);
        }
    }

    private void Report(string? problem, Replica replica)
    {
        if (problem is null)
        {
            replica.SnapshotWritten(_incoming.LengthBytes);
        }
        else
        {
            replica.SnapshotChecked(problem, _incoming.Room);
        }
    }

    // The real actor reads incrementally on its own thread; for a pinned state that gives the same bytes.
    private LogIndex Open(ulong transferId)
    {
        using ReadTransaction state = _files.Store.BeginRead("snapshot");
        MemoryStream stream = _simulation.SpareStreams.TryPop(out MemoryStream? spare) ? spare : new MemoryStream();
        stream.SetLength(0);
        _files.Store.Backup(state, stream);
        stream.Position = 0;
        _sources.Add(transferId, stream);
        return new LogIndex(state.Mark);
    }

    private void Continue()
    {
        if (!_isBusy && _waiting.Count > 0)
        {
            _isBusy = true;
            _node.Schedule(_simulation.Now + _random.Ticks(0.05, 1), EventKind.SnapshotDone);
        }
    }
}
