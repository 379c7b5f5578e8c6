using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// A replica over real log, store and snapshot files on a disk, in one thread: each effect is executed at once, and
/// flushed if it must be durable.
/// </summary>
internal sealed class FollowerOnDisk : IDisposable
{
    private readonly LogWriter _log;
    private readonly IncomingSnapshot _incoming;
    private readonly Replica _replica;
    private EntryApplier _applier;

    /// <summary>Opens the data directory of node n1.</summary>
    public FollowerOnDisk(Disk disk)
    {
        Files = FolderFixture.Open(disk);
        Restored = FolderFixture.Restore(Files);
        _log = new LogWriter(Files.Log);
        _incoming = Files.CreateIncomingSnapshot();
        _applier = new EntryApplier(Files.Keyspace);
        var options = new ReplicaOptions([Restored.Identity], TimeSpan.FromMilliseconds(100), id =>
            new RaftOptions { Id = id, ConfigurationCodec = new ClusterConfigurationCodec() });
        _replica = new Replica(options, Restored, new SeededRandomSource(1), TimeSpan.Zero);
    }

    /// <summary>The open data directory.</summary>
    public NodeFiles Files { get; }

    /// <summary>What the replica started from.</summary>
    public ReplicaRestore Restored { get; }

    /// <summary>The messages that it sent, in order. All that a message asserts was durable when it was sent.</summary>
    public List<RaftMessage> Sent { get; } = [];

    /// <summary>The replica's published view.</summary>
    public ReplicaView View => _replica.View;

    /// <summary>A message arrives.</summary>
    public void Receive(IPeerMessage message)
    {
        _replica.Receive(message, "127.0.0.1:4055");
        for (IReadOnlyList<ReplicaEffect> effects = _replica.TakeEffects();
            effects.Count > 0;
            effects = _replica.TakeEffects())
        {
            foreach (ReplicaEffect effect in effects)
            {
                Execute(effect);
            }
        }
    }

    public void Dispose()
    {
        _incoming.Dispose();
        Files.Dispose();
    }

    private void Execute(ReplicaEffect effect)
    {
        switch (effect)
        {
            case SendEffect { Message: PeerFrame frame }:
                Sent.Add(frame.Message);
                break;
            case AppendEffect append:
                _log.Append(append);
                _replica.Appended(_log.Flush());
                break;
            case InstallSnapshotEffect install:
                _log.Install(install);
                _replica.Appended(_log.Flush());
                break;
            case ReadLogEffect read:
                _replica.LogRangeRead(read.Request, _log.Read(read.Request));
                break;
            case ApplyEffect apply:
                _applier.Add(apply);
                while (_applier.AnyWaiting)
                {
                    _replica.Applied(_applier.ApplyWaiting(out _));
                }

                break;
            case WriteSnapshotEffect write:
                Assert.Null(_incoming.Write(write));
                _replica.SnapshotWritten(_incoming.LengthBytes);
                break;
            case CheckSnapshotEffect check:
                _replica.SnapshotChecked(_incoming.Check(check));
                break;
            case DiscardSnapshotEffect:
                _incoming.Discard();
                break;
            case SwapStoreEffect swap:
                Files.SwapStore(swap);
                _applier = new EntryApplier(Files.Keyspace);
                _replica.StoreSwapped();
                break;
        }
    }
}
