using Google.Protobuf;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// The last of three members has ten puts in its log that it has neither applied nor recorded as committed.
/// </summary>
public sealed class DataDirectoryRecoveryTests
{
    private const int Puts = 10;

    [Fact]
    public void Recover_EntriesBeyondTheCommitIndex_AreInANewClusterOfOne()
    {
        using SimulatedDisk disk = Survivor();

        RecoveredMember member = Recover(disk);

        Assert.Equal(
            (ClusterId, 2ul, 1ul + Puts, 1ul),
            (member.Before.ClusterId, member.Before.LastTerm, member.Before.LastIndex, member.Before.CommitIndex));
        Assert.Equal(("n1", "127.0.0.1:4053", Puts), (member.Name, member.RaftAddress, member.Content.Keys));
        Assert.Equal(member.ClusterId, AssertRecovered(disk).ClusterId);
    }

    [Fact]
    public void Recover_WithAddressesAndABumpedCompactedRevision_StartsWithThem()
    {
        using SimulatedDisk disk = Survivor();

        Recover(disk, new NewClusterOptions
        {
            RaftAddress = "10.0.0.7:4053",
            ClientUrls = ["http://10.0.0.7:2379"],
            KeepRevision = true,
            BumpRevision = 1000,
            MarkCompacted = true,
        });

        ClusterMember self = AssertRecovered(disk).Members[0];
        Assert.Equal(("10.0.0.7:4053", "http://10.0.0.7:2379"), (self.RaftAddress, Assert.Single(self.ClientUrls)));
        using NodeFiles files = Open(disk);
        Assert.Equal((1001 + Puts, 1001 + Puts), (files.Keyspace.Revision, files.Keyspace.State.CompactedRevision));
    }

    [Theory]
    [InlineData(DiskFault.PowerCut, CrashKind.ProcessKilled)]
    [InlineData(DiskFault.PowerCut, CrashKind.PowerLostTorn)]
    [InlineData(DiskFault.DiskFull, CrashKind.PowerLost)]
    [Trait("Speed", "Slow")]
    public void Recover_InterruptedAtAnyDiskOperation_StartsAsTheOldOrTheNewMemberOrNotAtAll_AndCanBeRepeated(
        DiskFault fault, CrashKind crash)
    {
        int rejected = 0;
        for (int cut = 1; ; cut++)
        {
            using SimulatedDisk disk = Survivor();
            disk.InjectFault(null, cut, fault);
            long before = disk.Counters.Operations;
            Exception? failure = Record.Exception(() => Recover(disk));
            if (failure is null && disk.Counters.Operations - before < cut)
            {
                break;
            }

            disk.ClearFaults();
            disk.Crash(crash);
            try
            {
                using NodeFiles files = Open(disk);
                ReplicaRestore restore = Restore(files);
                (int members, ulong applied) = restore.Identity.ClusterId == ClusterId ? (3, 1ul) : (1, 2ul + Puts);
                Assert.Equal((members, applied), (restore.Configuration!.Members.Count, files.Keyspace.AppliedIndex));
            }
            catch (DataFolderException e)
            {
                Assert.Contains("harmony recover", e.Message, StringComparison.Ordinal);
                rejected++;
            }

            Recover(disk);
            AssertRecovered(disk);
        }

        Assert.InRange(rejected, 10, int.MaxValue);
    }

    [Fact]
    public void Recover_StoreIsLost_RebuildsItFromTheLog()
    {
        using SimulatedDisk disk = Survivor();
        Write(disk, StorePath, new byte[64 << 10]);

        Recover(disk);

        AssertRecovered(disk);
    }

    [Fact]
    public void Recover_CorruptStoreBehindAShortenedLog_IsRejectedAndChangesNothing()
    {
        using SimulatedDisk disk = Survivor();
        Recover(disk);
        for (long page = 2; page < 12; page++)
        {
            disk.FlipBits(StorePath, (page * 4096) + 4000, 1);
        }

        byte[] identity = Read(disk, IdentityPath);

        var error = Assert.Throws<DataFolderException>(() => Recover(disk));

        Assert.Contains("cannot rebuild the store", error.Message, StringComparison.Ordinal);
        Assert.Equal(identity, Read(disk, IdentityPath));
        Assert.False(disk.FileExists(UnfinishedMarks.RecoverPath(DataDirectory)));
    }

    [Fact]
    public void Recover_NodeRunsOrOptionIsWrong_IsRejectedAndTheOldMemberStarts()
    {
        using SimulatedDisk disk = Survivor();
        Assert.Throws<ArgumentException>(() => Recover(disk, new NewClusterOptions { RaftAddress = "nowhere" }));
        Assert.Throws<ArgumentException>(() => Recover(disk, new NewClusterOptions { BumpRevision = -1 }));

        using NodeFiles files = Open(disk);

        Assert.Throws<FileLockedException>(() => Recover(disk));
        Assert.Equal(ClusterId, Restore(files).Identity.ClusterId);
    }

    private static RecoveredMember Recover(SimulatedDisk disk, NewClusterOptions? options = null) =>
        DataDirectoryRecovery.Recover(disk, DataDirectory, options ?? new NewClusterOptions(), CancellationToken.None);

    private static SimulatedDisk Survivor()
    {
        SimulatedDisk disk = Member(others: ["n2", "n3"]);
        using NodeFiles files = Open(disk);
        for (ulong index = 2; index < 2 + Puts; index++)
        {
            var put = new PutCommand { Key = ByteString.CopyFromUtf8($"k{index}") };
            byte[] payload = new CommandBatch { Commands = { new Command { Put = put } } }.ToByteArray();
            files.Log.Append(new LogHardState(2, 0, 1), [new LogEntry(index, 2, (byte)EntryKind.Command, payload)]);
        }

        files.Log.Flush();
        return disk;
    }

    private static ClusterConfiguration AssertRecovered(SimulatedDisk disk)
    {
        disk.Crash(CrashKind.PowerLost);
        using NodeFiles files = Open(disk);
        ClusterConfiguration configuration = Restore(files).Configuration!;
        Assert.NotEqual(ClusterId, configuration.ClusterId);
        Assert.Single(configuration.Members);
        using ReadTransaction read = files.BeginRead();
        Assert.True(read.TryOpenTree(KeyspaceLayout.LatestTree, out TreeReader latest));
        Assert.Equal(Puts, latest.Count);
        return configuration;
    }
}
