using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>A keyspace on a simulated disk that can be crashed and opened again.</summary>
internal sealed class KeyspaceFixture : IDisposable
{
    private const string Path = "/data/store.hdb";

    private readonly SimulatedDisk _disk;
    private readonly int _pageBytes;

    public KeyspaceFixture(int seed = 1, int pageBytes = StoreLimits.PageBytesMinimum)
    {
        _pageBytes = pageBytes;
        _disk = new SimulatedDisk((ulong)seed);
        _disk.CreateDirectory("/data");
        (Store, StateMachine) = Open();
    }

    public Store Store { get; private set; }

    public KeyspaceStateMachine StateMachine { get; private set; }

    public CommandResult Put(string key, string value, bool previous = false, long lease = 0) => Apply(new Command
    {
        Put = new PutCommand
        {
            Key = ByteString.CopyFromUtf8(key),
            Value = ByteString.CopyFromUtf8(value),
            PreviousKeyValue = previous,
            Lease = lease,
        },
    });

    public CommandResult Delete(byte[] key, byte[]? rangeEnd = null, bool previous = false) => Apply(new Command
    {
        DeleteRange = new DeleteRangeCommand
        {
            Key = ByteString.CopyFrom(key),
            RangeEnd = ByteString.CopyFrom(rangeEnd ?? []),
            PreviousKeyValues = previous,
        },
    });

    /// <summary>Applies a configuration with a cluster version; a new keyspace is at version 1.</summary>
    public void RaiseClusterVersion(int version = ClusterVersion.Newest)
    {
        var self = new NodeIdentity("n1", "127.0.0.1:4053", [], Guid.AllBitsSet, 0, 0) { SupportedVersion = version };
        using var batch = StateMachine.BeginApply();
        batch.ApplyConfiguration(
            StateMachine.AppliedIndex + 1,
            ClusterConfiguration.Initial(1, [self]).WithVersion(version).ToPayload());
        batch.Commit();
    }

    public CommandResult Compact(long revision) =>
        Apply(new Command { Compact = new CompactCommand { Revision = revision } });

    /// <summary>Flips a bit in the root page of a tree, which the next read verifies.</summary>
    public void DamageRoot(ReadOnlySpan<byte> tree)
    {
        Store.Checkpoint();
        using ReadTransaction read = Store.BeginRead();
        read.TreeOfTrees.TryGet(tree, out ReadOnlySpan<byte> record);
        _disk.FlipBits(Path, (BitConverter.ToInt64(record) * _pageBytes) + 40, 1);
        _disk.DropCaches();
        read.ExpireVerified();
    }

    public CommandResult Sweep() => Apply(new Command { Compact = new CompactCommand { SweepOnly = true } });

    public CommandResult Apply(Command command) => Assert.Single(Apply([new CommandBatch { Commands = { command } }]));

    /// <summary>Applies entries in one batch, after the last applied one.</summary>
    public List<CommandResult> Apply(IReadOnlyList<CommandBatch> entries)
    {
        var results = new List<CommandResult>();
        using var batch = StateMachine.BeginApply();
        var index = StateMachine.AppliedIndex;
        foreach (var entry in entries)
        {
            results.AddRange(batch.Apply(++index, entry.ToByteArray()));
        }

        batch.Commit();
        return results;
    }

    public RangeResult Range(RangeRequest request)
    {
        using var read = Store.BeginRead();
        return KeyspaceReader.Range(read, request, new ResponseHeader(7, 8, 0, 9));
    }

    public RangeResult Everything() => Range(new RangeRequest(new byte[] { 0 }, new byte[] { 0 }));

    /// <summary>Splits old values, as a defragmentation does, and returns the number of steps.</summary>
    public int Repack()
    {
        int steps = 0;
        for (RepackPosition at = default; !at.IsEnd; steps++)
        {
            at = Repacker.Step(Store, at);
        }

        return steps;
    }

    /// <summary>Asserts that the fragments are exactly those of the stubs, and returns the number of stubs.</summary>
    public int CheckFragments()
    {
        int stubs = 0;
        using ReadTransaction read = Store.BeginRead();
        foreach (PackedTree packed in PackedTree.All)
        {
            long unownedBytes = 0;
            if (read.TryOpenTree(packed.FragmentsName, out TreeReader fragments))
            {
                foreach (KeyRange.Entry fragment in fragments.Range([], []))
                {
                    unownedBytes += fragment.Value.Length;
                }
            }

            if (read.TryOpenTree(packed.Name, out TreeReader tree))
            {
                foreach (KeyRange.Entry entry in tree.Range([], []))
                {
                    if (ValueStub.IsStub(entry.Value))
                    {
                        unownedBytes -= new TreeView(read, packed.Name).Whole(entry.Value).Length;
                        stubs++;
                    }
                }
            }

            Assert.Equal(0, unownedBytes);
        }

        return stubs;
    }

    /// <summary>A graceful stop: what was deferred is made durable first.</summary>
    public void Reopen()
    {
        Store.Checkpoint();
        Store.Dispose();
        (Store, StateMachine) = Open();
    }

    /// <summary>Power loss: of what was not flushed the disk keeps what it likes.</summary>
    public void Crash()
    {
        _disk.Crash();
        (Store, StateMachine) = Open();
    }

    public void Dispose() => Store.Dispose();

    private (Store Store, KeyspaceStateMachine StateMachine) Open()
    {
        var store = Store.Open(
            Path, new StoreOptions { Disk = _disk, PageSizeBytes = _pageBytes, MaxKeyBytes = StoreLimits.MaxKeyBytes });
        return (store, new KeyspaceStateMachine(store));
    }
}
