using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Tests.Replication;

/// <summary>
/// Executes the snapshot effects for one node of a <see cref="ReplicaCluster"/>. The state is a byte sequence that
/// encodes its last index.
/// </summary>
internal sealed class SnapshotHost
{
    private readonly Dictionary<ulong, (byte[] Stream, int Offset)> _sources = [];
    private readonly MemoryStream _incoming = new();
    private readonly Queue<ReplicaEffect> _waiting = new();
    private SnapshotTransfer? _resumable;

    /// <summary>The length of the snapshots that it sends.</summary>
    public int StreamBytes { get; set; } = 300_000;

    /// <summary>Whether the verification after a restart waits for <see cref="Continue"/>.</summary>
    public bool ResumesSlowly { get; set; }

    /// <summary>What a start would find.</summary>
    public PartialSnapshot? Partial =>
        _resumable is { } transfer && StagedBytes > 0 ? new PartialSnapshot(transfer, StagedBytes) : null;

    /// <summary>Indexes of the snapshots that were installed.</summary>
    public List<ulong> Installed { get; } = [];

    /// <summary>How often a state was pinned.</summary>
    public int Opened { get; private set; }

    /// <summary>States that are pinned now.</summary>
    public int Open => _sources.Count;

    /// <summary>Offsets of the chunks that were staged.</summary>
    public List<long> Written { get; } = [];

    /// <summary>The number of staged bytes.</summary>
    public long StagedBytes => _incoming.Length;

    /// <summary>Whether the verification of a received snapshot never finishes.</summary>
    public bool ChecksForEver { get; set; }

    /// <summary>The number of chunk writes to reject, as a full disk would.</summary>
    public int Refusals { get; set; }

    /// <summary>The offset from which its disk is full.</summary>
    public long RoomBytes { get; set; } = long.MaxValue;

    /// <summary>The offset from which its disk stalls.</summary>
    public long StallsFrom { get; set; } = long.MaxValue;

    /// <summary>The number of chunks that wait for the stalled disk.</summary>
    public int PartsWaiting => _waiting.OfType<WriteSnapshotEffect>().Count();

    /// <summary>Takes over what a node had received before its restart.</summary>
    public void Inherit(SnapshotHost former)
    {
        StreamBytes = former.StreamBytes;
        _resumable = former._resumable;
        former._incoming.WriteTo(_incoming);
    }

    /// <summary>Loses the end of what was received, as a crash would.</summary>
    public void Lose(long bytes) => _incoming.SetLength(_incoming.Length - bytes);

    /// <summary>Ends the disk's stall.</summary>
    public void Continue(ReplicaCluster.Node node)
    {
        StallsFrom = long.MaxValue;
        ResumesSlowly = false;
        ReplicaEffect[] waiting = [.. _waiting];
        _waiting.Clear();
        foreach (ReplicaEffect effect in waiting)
        {
            Execute(node, effect);
        }
    }

    /// <summary>Whether the effect was one about snapshots.</summary>
    public bool Execute(ReplicaCluster.Node node, ReplicaEffect effect)
    {
        Replica replica = node.Replica;
        switch (effect)
        {
            case TruncateLogEffect truncate:
                // One byte represents any number of bytes.
                LogIndex first = truncate.FollowersRetainBytes > 0
                    ? truncate.FollowersNeedFrom
                    : truncate.FirstIndexToKeep;
                node.Log.RemoveAll(e => e.Index < first);
                replica.LogTruncated(first);
                return true;
            case OpenSnapshotEffect open:
                Opened++;
                _sources[open.TransferId] = (Stream(replica.View.Applied.Value, StreamBytes), 0);
                replica.SnapshotOpened(open.TransferId, replica.View.Applied, StreamBytes);
                return true;
            case ReadSnapshotEffect read:
                (byte[] all, int offset) = _sources[read.TransferId];
                for (int i = 0; i < read.Chunks && offset < all.Length; i++)
                {
                    Memory<byte> chunk = all.AsMemory(offset, Math.Min(SnapshotWindow.ChunkBytes, all.Length - offset));
                    offset += chunk.Length;
                    replica.SnapshotRead(read.TransferId, chunk, offset == all.Length);
                }

                _sources[read.TransferId] = (all, offset);
                return true;
            case CloseSnapshotEffect close:
                return _sources.Remove(close.TransferId);
            case WriteSnapshotEffect or CheckSnapshotEffect or DiscardSnapshotEffect when _waiting.Count > 0:
            case ResumeSnapshotEffect when ResumesSlowly:
            case WriteSnapshotEffect late when late.Offset >= StallsFrom:
                _waiting.Enqueue(effect);
                return true;
            case WriteSnapshotEffect when Refusals > 0:
                Refusals--;
                replica.SnapshotChecked("no space");
                return true;
            case WriteSnapshotEffect write when write.Offset >= RoomBytes:
                _incoming.SetLength(0);
                replica.SnapshotChecked("no space");
                return true;
            case WriteSnapshotEffect write:
                Written.Add(write.Offset);
                _resumable = write.Resumable;
                _incoming.SetLength(write.Offset);
                _incoming.Position = write.Offset;
                _incoming.Write(write.Data.Span);
                replica.SnapshotWritten(_incoming.Length);
                return true;
            case ResumeSnapshotEffect:
                replica.SnapshotWritten(_incoming.Length);
                return true;
            case CheckSnapshotEffect when ChecksForEver:
                return true;
            case DiscardSnapshotEffect:
                _incoming.SetLength(0);
                return true;
            case CheckSnapshotEffect check:
                bool isSame = _incoming.ToArray().AsSpan().SequenceEqual(Stream(check.Index.Value, StreamBytes));
                replica.SnapshotChecked(isSame ? null : "not what was sent");
                return true;
            case InstallSnapshotEffect install:
                node.Log.Clear();
                replica.Appended(install.Number);
                return true;
            case SwapStoreEffect swap:
                Installed.Add(swap.Index.Value);
                _incoming.SetLength(0);
                replica.StoreSwapped();
                return true;
            default:
                return false;
        }
    }

    private static byte[] Stream(ulong index, int length)
    {
        byte[] bytes = new byte[length];
        new Random((int)index).NextBytes(bytes);
        return bytes;
    }
}
