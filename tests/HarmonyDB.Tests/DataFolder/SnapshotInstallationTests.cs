using Google.Protobuf;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// A follower on a disk, with a deposed leader's log tail, receives a snapshot from the next leader and continues from
/// there. The disk crashes it at each operation in turn. After a restart it has all that it acknowledged, in the old
/// state or the new one, and reaches the same final state as a follower that never crashed.
/// </summary>
public sealed class SnapshotInstallationTests
{
    private const ulong OldIndex = 3;
    private const ulong TailIndex = 6;
    private const ulong SnapshotIndex = 40;
    private const ulong NextIndex = SnapshotIndex + 1;

    private static readonly string IncomingDirectory = Path.Combine(DataDirectory, "incoming");

    private static readonly MemberId Self = new(1);
    private static readonly MemberId DeposedLeader = new(2);
    private static readonly MemberId Leader = new(3);
    private static readonly Term TailTerm = new(2);
    private static readonly Term LeaderTerm = new(3);

    private static readonly ClusterConfiguration Configuration = ClusterConfiguration.Initial(ClusterId,
    [
        .. Enumerable.Range(1, 3).Select(i => new NodeIdentity($"n{i}", $"127.0.0.1:{4052 + i}", [], BirthId(i), 0, 0)),
    ]);

    private static readonly Lazy<byte[]> Stream = new(() => MakeStream(SnapshotIndex));

    [Theory]
    [InlineData(DiskFault.PowerCut, CrashKind.PowerLost, 0)]
    [InlineData(DiskFault.PowerCut, CrashKind.PowerLostTorn, 1)]
    [InlineData(DiskFault.PowerCut, CrashKind.PowerLostTorn, 2)]
    [InlineData(DiskFault.PowerCut, CrashKind.ProcessKilled, 0)]
    [InlineData(DiskFault.DeviceError, CrashKind.ProcessKilled, 0)]
    [InlineData(DiskFault.DeviceError, CrashKind.PowerLost, 0)]
    [InlineData(DiskFault.PowerCut, CrashKind.PowerLost, 0, true)]
    [InlineData(DiskFault.PowerCut, CrashKind.PowerLostTorn, 1, true)]
    [InlineData(DiskFault.PowerCut, CrashKind.ProcessKilled, 0, true)]
    [InlineData(DiskFault.DeviceError, CrashKind.PowerLost, 0, true)]
    [Trait("Speed", "Slow")]
    public void R45_R46_R47_R48_R50_Follower_StoppedAtAnyDiskOperation_KeepsWhatItToldAndEndsWithTheSameState(
        DiskFault fault, CrashKind kind, ulong seed, bool isWindows = false)
    {
        using SimulatedDisk member = NewMember(birth: 1, isWindows);
        byte[] expected;
        using (SimulatedDisk disk = member.CrashedCopy(CrashKind.ProcessKilled, seed))
        using (var follower = new FollowerOnDisk(disk))
        {
            Tail(follower);
            Continue(follower, transferId: 1);
            expected = Hash(follower.Files);
        }

        int old = 0;
        int installed = 0;
        bool done = false;
        for (int cut = 1; !done; cut++)
        {
            string context = $"{fault} at operation {cut}, then {kind}, seed {seed}";
            using SimulatedDisk disk = member.CrashedCopy(CrashKind.ProcessKilled, seed);
            var follower = new FollowerOnDisk(disk);
            disk.InjectFault(null, cut, fault);
            done = Record.Exception(() =>
            {
                Tail(follower);
                Continue(follower, transferId: 1);
            }) is null;
            List<RaftMessage> told = follower.Sent;
            disk.ClearFaults();
            Record.Exception(follower.Dispose);
            disk.Crash(kind);

            using var again = new FollowerOnDisk(disk);
            bool isNew = again.Restored.Applied.Value >= SnapshotIndex;
            AssertKept(told, again.Restored, isNew, context);
            (old, installed) = isNew ? (old, installed + 1) : (old + 1, installed);
            Continue(again, transferId: 2);
            Assert.Equal(
                (NextIndex, NextIndex, NextIndex),
                (again.Files.Log.FirstIndex, again.Files.Log.LastIndex, again.Files.Keyspace.AppliedIndex));
            Assert.True(
                expected.AsSpan().SequenceEqual(Hash(again.Files)),
                $"{context}: {string.Join(' ', again.Sent)}; {again.Restored} {again.View}");
            Assert.True(again.Files.Store.Check().IsHealthy, context);
            Assert.Equal(["store.hdb"], StoresOn(disk));
        }

        // Crashes occurred on both sides of the commit point.
        Assert.True(old > 10 && installed > 3, $"{old} old, {installed} new");
    }

    [Fact]
    public void Windows_ReaderOfTheReplacedStore_KeepsItsFileUntilItEnds()
    {
        using SimulatedDisk disk = NewMember(birth: 1, isWindows: true);
        using var follower = new FollowerOnDisk(disk);
        using (ReadTransaction old = follower.Files.BeginRead())
        {
            Continue(follower, transferId: 1);
            follower.Files.DeleteReplacedStores();

            Assert.Equal((OldIndex, NextIndex), (old.Mark, follower.Files.Keyspace.AppliedIndex));
            Assert.NotEmpty(old.ListTrees());
            Assert.Equal(["store.hdb", "store.replaced.1"], StoresOn(disk));
        }

        follower.Files.DeleteReplacedStores();
        Assert.Equal(["store.hdb"], StoresOn(disk));
    }

    [Fact]
    public void R49_FollowerThatGotItsStateFromASnapshot_AnswersForTheEntryBehindItAndRefusesAGap()
    {
        using SimulatedDisk disk = NewMember(birth: 1);
        using var follower = new FollowerOnDisk(disk);
        Send(follower, transferId: 1);
        follower.Sent.Clear();

        var gap = new Entry(new LogIndex(NextIndex + 5), LeaderTerm, EntryKind.Noop, default);
        follower.Receive(new PeerFrame(
            ClusterId, new AppendEntries(Leader, Self, LeaderTerm, gap.Index.Previous, LeaderTerm, [gap], default)));
        AppendEntriesResponse refusal = follower.Sent.OfType<AppendEntriesResponse>().Single();
        Assert.False(refusal.Success);

        Next(follower);
        Assert.Equal(NextIndex, follower.Sent.OfType<AppendEntriesResponse>().Last(r => r.Success).MatchIndex.Value);
        Assert.Equal(NextIndex, follower.View.Applied.Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Received_NotNeededAnyMore_LeavesNothingInIncoming(bool isComplete)
    {
        using SimulatedDisk disk = NewMember(birth: 1);
        using var follower = new FollowerOnDisk(disk);
        Entry[] entries =
        [
            .. Enumerable.Range((int)OldIndex + 1, (int)(SnapshotIndex - OldIndex))
                .Select(i => new Entry(new LogIndex((ulong)i), LeaderTerm, EntryKind.Command, Put($"key{i}"))),
        ];
        AppendEntries Everything(ulong commit) =>
            new(Leader, Self, LeaderTerm, new LogIndex(OldIndex), new Term(1), entries, new LogIndex(commit));
        if (isComplete)
        {
            // The core has all of its entries, and does not install it.
            follower.Receive(new PeerFrame(ClusterId, Everything(commit: OldIndex)));
            Send(follower, transferId: 1);
        }
        else
        {
            Send(follower, transferId: 1, parts: 1);
            Assert.NotEmpty(disk.ListFiles(IncomingDirectory));
            follower.Receive(new PeerFrame(ClusterId, Everything(commit: SnapshotIndex)));
        }

        Assert.Equal((1ul, SnapshotIndex), (follower.Files.Log.FirstIndex, follower.View.Applied.Value));
        Assert.Empty(disk.ListFiles(IncomingDirectory));
    }

    private static IEnumerable<string> StoresOn(SimulatedDisk disk) =>
        disk.ListFiles(DataDirectory).Where(name => name.StartsWith("store.", StringComparison.Ordinal));

    private static void AssertKept(List<RaftMessage> told, ReplicaRestore restore, bool isNew, string context)
    {
        Term term = told.Count == 0 ? default : told.Max(m => m.Term);
        ulong match = told.OfType<AppendEntriesResponse>().Where(r => r.Success).Select(r => r.MatchIndex.Value)
            .DefaultIfEmpty().Max();
        Assert.True(restore.HardState.Term >= term, $"{context}: it answered in term {term} and forgot it.");
        Assert.True(restore.LastIndex.Value >= match, $"{context}: it said that it has entry {match}.");
        Assert.True(isNew || match <= TailIndex, $"{context}: it said that it has the snapshot.");
        Assert.InRange(restore.HardState.Commit.Value, restore.Applied.Value, restore.LastIndex.Value);
        if (isNew)
        {
            // Nothing of the tail is left, and the log continues after the snapshot.
            Assert.Equal(NextIndex, restore.FirstIndex.Value);
            Assert.InRange(restore.LastIndex.Value, SnapshotIndex, NextIndex);
            Assert.Equal(
                (SnapshotIndex, LeaderTerm),
                (restore.TermBoundaries[0].FirstIndex.Value, restore.TermBoundaries[0].Term));
        }
        else
        {
            Assert.Equal((1ul, OldIndex), (restore.FirstIndex.Value, restore.Applied.Value));
            Assert.InRange(restore.LastIndex.Value, OldIndex, TailIndex);
        }

        Assert.Equal(3, restore.Configuration!.Members.Count);
    }

    // Entries that are never committed, because their leader's term ends first.
    private static void Tail(FollowerOnDisk follower)
    {
        Entry[] tail =
        [
            .. Enumerable.Range((int)OldIndex + 1, (int)(TailIndex - OldIndex))
                .Select(i => new Entry(new LogIndex((ulong)i), TailTerm, EntryKind.Command, Put("lost"))),
        ];
        follower.Receive(new PeerFrame(ClusterId, new AppendEntries(
            DeposedLeader, Self, TailTerm, new LogIndex(OldIndex), new Term(1), tail, new LogIndex(OldIndex))));
    }

    private static void Continue(FollowerOnDisk follower, ulong transferId)
    {
        Send(follower, transferId);
        Next(follower);
    }

    private static void Send(FollowerOnDisk follower, ulong transferId, int parts = 2)
    {
        var snapshot = new SnapshotMetadata(
            new LogIndex(SnapshotIndex), LeaderTerm, ClusterConfigurationCodec.Decode(Configuration), new LogIndex(1));
        int half = Stream.Value.Length / 2;
        foreach ((int offset, int length) in new[] { (0, half), (half, Stream.Value.Length - half) }.Take(parts))
        {
            ReadOnlyMemory<byte> data = Stream.Value.AsMemory(offset, length);
            follower.Receive(new SnapshotChunk(
                ClusterId, Leader, Self, LeaderTerm, transferId, snapshot, offset, data,
                SnapshotSending.Checksum(offset, data.Span), IsLast: offset > 0));
        }
    }

    private static void Next(FollowerOnDisk follower)
    {
        var next = new Entry(new LogIndex(NextIndex), LeaderTerm, EntryKind.Command, Put("after"));
        follower.Receive(new PeerFrame(
            ClusterId,
            new AppendEntries(Leader, Self, LeaderTerm, new LogIndex(SnapshotIndex), LeaderTerm, [next], next.Index)));
    }

    // A member of three that has applied a little, and was closed gracefully.
    private static SimulatedDisk NewMember(int birth, bool isWindows = false)
    {
        var disk = new SimulatedDisk(seed: 1) { HasWindowsRules = isWindows };
        using NodeFiles files = Open(disk, birth);
        files.Log.Append(
            new LogHardState(1, 0, 1), [new LogEntry(1, 1, (byte)EntryKind.Configuration, Configuration.ToPayload())]);
        files.Log.Append(
            null,
            [new LogEntry(2, 1, (byte)EntryKind.Noop, default), new LogEntry(3, 1, (byte)EntryKind.Noop, default)]);
        files.Log.Flush();
        files.SaveIdentity(ClusterId, (ulong)birth);
        using (ApplyBatch batch = Apply(files, OldIndex))
        {
            batch.Commit();
        }

        files.Close();
        return disk;
    }

    private static byte[] MakeStream(ulong index)
    {
        using SimulatedDisk disk = NewMember(birth: 3);
        using NodeFiles files = Open(disk, birth: 3);
        using (ApplyBatch batch = files.Keyspace.BeginApply())
        {
            for (ulong i = OldIndex + 1; i <= index; i++)
            {
                batch.Apply(i, Put($"key{i}"));
            }

            batch.Commit();
        }

        using ReadTransaction state = files.BeginRead();
        using var stream = new MemoryStream();
        files.Store.Backup(state, stream);
        return stream.ToArray();
    }

    private static byte[] Put(string key) => new CommandBatch
    {
        Commands =
        {
            new Command
            {
                Put = new PutCommand { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("v") },
            },
        },
    }.ToByteArray();

    private static byte[] Hash(NodeFiles files)
    {
        using ReadTransaction read = files.BeginRead();
        return
        [
            .. BitConverter.GetBytes(KeyspaceReader.Revision(read)),
            .. System.Text.Encoding.UTF8.GetBytes($"{KeyspaceReader.ComputeHash(read)}"),
        ];
    }
}
