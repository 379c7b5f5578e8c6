using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// Files that are damaged: nothing of them is served, nothing is thrown away, and a member that may have forgotten
/// something never votes again.
/// </summary>
public sealed class DamageTests
{
    private const int FirstRecordOffset = 4096 + 24;
    private const int HardStateOffset = FirstRecordOffset + 40;
    private static readonly string QuarantineDirectory = Path.Combine(DataDirectory, "quarantine");

    private static readonly string[] Others = ["n2", "n3"];

    private static readonly NodeSettings Stays = SettingsWith("harmony.recovery.rejoin-when-damaged = off");

    private static readonly NodeSettings Discovers = SettingsWith("""
        harmony.cluster { members-from-akka-cluster = on, members = [{ name = n1, raft-address = "127.0.0.1:4053" }] }
        """);

    private static readonly NodeSettings Alone = SettingsWith(
        "harmony.cluster.members = [{ name = n1, raft-address = \"127.0.0.1:4053\" }]");

    [Fact]
    public void W4_Open_RecordBelowTheFlushedPositionIsDamaged_SetsEverythingAsideAndBeginsAnewInItsOwnPlace()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        DamageLog(disk);
        byte[] log = Read(disk, Segments(disk)[0]);
        byte[] store = Read(disk, StorePath);
        byte[] identity = Read(disk, IdentityPath);
        var told = new List<string>();

        using (NodeFiles files = DirectoryOpener.Open(Settings, disk, () => BirthId(2), told.Add))
        {
            Assert.Equal(new StoredIdentity("n1", BirthId(2), 0, 0) { Replaces = (ClusterId, 1) }, files.Identity);
            ReplicaRestore restore = Restore(files);
            Assert.True(restore.Identity.IsBlank);
            Assert.Equal((ClusterId, 1ul), restore.Identity.Replaces);
            AssertNamesTheDamage(restore);
            Assert.Equal(
                (0ul, 0ul, 0ul), (restore.HardState.Term.Value, restore.LastIndex.Value, restore.Applied.Value));
        }

        Assert.Contains(told, t =>
            t.Contains("is corrupt at byte 4096", StringComparison.Ordinal)
            && t.Contains(QuarantineDirectory, StringComparison.Ordinal));
        string[] kept =
            [.. disk.ListFiles(QuarantineDirectory).Select(name => Path.Combine(QuarantineDirectory, name))];
        Assert.Equal(log, Read(disk, kept.Single(f => f.EndsWith(".log", StringComparison.Ordinal))));
        Assert.Equal(store, Read(disk, $"{QuarantineDirectory}/1-store.hdb"));
        Assert.Equal(identity, Read(disk, $"{QuarantineDirectory}/1-identity"));

        // It stays what it is now, and asks again after a restart; as a member of its own it asks no more.
        using NodeFiles again = Open(disk, birth: 3);
        Assert.Equal((BirthId(2), (ClusterId, 1ul)), (again.Identity.BirthId, again.Identity.Replaces));
        AssertNamesTheDamage(Restore(again));
        again.SaveIdentity(ClusterId, 4);
        Assert.Equal(new StoredIdentity("n1", BirthId(2), ClusterId, 4), IdentityFile.Read(disk, DataDirectory));
    }

    [Fact]
    public void W4_Open_LogIsDamagedAndItMayNotRejoin_IsRefusedWithFileOffsetAndCommandsAndNothingIsChanged()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        DamageLog(disk);
        byte[] log = Read(disk, Segments(disk)[0]);

        string refusal =
            Assert.Throws<DataFolderException>(() => DirectoryOpener.Open(Stays, disk, Guid.NewGuid)).Message;

        Assert.Contains(Segments(disk)[0], refusal, StringComparison.Ordinal);
        Assert.Contains("at byte 4096", refusal, StringComparison.Ordinal);
        Assert.Contains(
            "harmony member remove 1; harmony member add 127.0.0.1:4053", refusal, StringComparison.Ordinal);
        Assert.Equal(log, Read(disk, Segments(disk)[0]));
        Assert.False(disk.DirectoryExists(QuarantineDirectory));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void W4_Open_LogIsDamagedAndNobodyElseHasTheData_IsRefused()
    {
        using SimulatedDisk disk = Member(lastIndex: 5);
        DamageLog(disk);
        foreach (NodeSettings settings in new[] { Alone, Settings })
        {
            AssertRefusedUnchanged(disk, settings, "No other member has the data");
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void W4_Open_LogIsDamagedAndTheClusterGrewSinceItWasFoundedAlone_IsToldWhomToAskAndThenBeginsAnew()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        DamageLog(disk);
        AssertRefusedUnchanged(
            disk, Alone, "127.0.0.1:4063, 127.0.0.1:4073 may have the data", "harmony.cluster.members");

        using (SimulatedDisk unreadable = disk.CrashedCopy(CrashKind.PowerLost, 0))
        {
            DamageStore(unreadable);
            AssertRefusedUnchanged(unreadable, Alone, "127.0.0.1:4063, 127.0.0.1:4073 may have the data");

            // All but the last record, without which nothing says that there were others.
            int last = EndOfLog(unreadable) - 100;
            for (int offset = 4096; offset < last; offset += 8)
            {
                unreadable.FlipBits(Segments(unreadable)[0], offset, 0xFF);
            }

            AssertRefusedUnchanged(unreadable, Alone, "If there is one, add it there");
        }

        using NodeFiles files = Open(disk, birth: 2);
        Assert.Equal((ClusterId, 1ul), files.Identity.Replaces);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    [Trait("Speed", "Slow")]
    public void W4_Open_LogIsDamagedAndTheStoreIsOlderThanTheOtherMembers_KnowsThemFromWhatIsWhole(ulong damagedIndex)
    {
        using SimulatedDisk disk = Grown(damagedIndex);
        AssertRefusedUnchanged(disk, Alone, "127.0.0.1:4063, 127.0.0.1:4073 may have the data");
        using NodeFiles anew = Open(disk, birth: 2);
        Assert.Equal((ClusterId, 1ul), anew.Identity.Replaces);
    }

    [Fact]
    public void W4_Open_WhatIsLeftNamesNobodyElse_AndWhatNamedThemIsDamaged_AsksThoseOfTheSettings()
    {
        using SimulatedDisk disk = Grown(damagedIndex: 3);
        DamageStore(disk);
        using NodeFiles anew = Open(disk, birth: 2);
        Assert.Equal((ClusterId, 1ul), anew.Identity.Replaces);
    }

    [Fact]
    public void W4_Open_LogIsDamagedAndMembersComeFromAkkaCluster_BeginsAnew()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        DamageLog(disk);
        IdentityFile.Write(disk, DataDirectory, new StoredIdentity(Discovers.Name, BirthId(1), ClusterId, 1));
        using NodeFiles files = DirectoryOpener.Open(Discovers, disk, () => BirthId(2));
        Assert.Equal((ClusterId, 1ul), files.Identity.Replaces);
    }

    [Fact]
    public void W4_Open_SectorOfTheLogCannotBeRead_IsSetAsideWithoutBeingRead()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        disk.MakeUnreadable(Segments(disk)[0], FirstRecordOffset / 512);
        AssertRefusedUnchanged(disk, Stays, "at byte 4096: the device cannot read it");

        using NodeFiles files = Open(disk, birth: 2);
        Assert.Equal((ClusterId, 1ul), files.Identity.Replaces);
        Assert.Contains("cannot read", Restore(files).Damage, StringComparison.Ordinal);
        string kept = disk.ListFiles(QuarantineDirectory).Single(f => f.EndsWith(".log", StringComparison.Ordinal));
        Assert.Throws<IOException>(() => Read(disk, $"{QuarantineDirectory}/{kept}"));
    }

    [Fact]
    public void W4_Open_NothingOfTheLogCanBeRead_FailsAndSetsNothingAside()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        using SimulatedDisk outage = disk.CrashedCopy(CrashKind.PowerLost, 0);
        string segment = Segments(disk)[0];
        for (int sector = 0; sector < Read(disk, segment).Length / 512; sector++)
        {
            outage.MakeUnreadable(segment, sector);
        }

        Assert.Throws<DeviceFailedException>(() => Open(outage, birth: 2));
        Assert.False(outage.DirectoryExists(QuarantineDirectory));
        using NodeFiles files = Open(disk, birth: 2);
        Assert.Equal((ClusterId, 1ul), (files.Identity.ClusterId, files.Identity.MemberId));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Open_LogOrStoreOfAnotherFormatVersion_IsRefusedWithTheRemedyAndNothingIsChanged()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        string segment = Segments(disk)[0];
        byte[] log = Read(disk, segment);
        Write(disk, segment, IdentityBytes.WithFormat(log, 9, (0, 4092, 0)));
        AssertRefusedUnchanged(
            disk, Settings, "The log has format version 9", "Start the release of HarmonyDB that wrote it");
        Write(disk, segment, log);

        byte[] store = Read(disk, StorePath);
        (int, int, int)[] metas =
            [.. new[] { 0, 4096 }.Select(at => (at, 124, 128 + (12 * BitConverter.ToInt32(store, at + 88))))];
        Write(disk, StorePath, IdentityBytes.WithFormat(store, 9, metas));
        AssertRefusedUnchanged(
            disk, Settings, "The store has format version 9", "Start the release of HarmonyDB that wrote it");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Open_StoreWithoutTheStateThatItMustHave_IsRefusedWithTheRemedy()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        using (var store = Store.Open(StorePath, new StoreOptions { Disk = disk }))
        using (WriteTransaction transaction = store.BeginWrite())
        {
            transaction.OpenTree(KeyspaceLayout.SystemTree).Delete(KeyspaceLayout.StateKey);
            transaction.Commit(Durability.Flushed);
        }

        AssertRefusedUnchanged(disk, Settings, "has no state record", "Start the release of HarmonyDB that wrote it");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void W20_Open_StoreIsLostAndThereIsNobodyToAsk_NamesTheDamageAtEveryStartAndChangesNothing()
    {
        using SimulatedDisk disk = Shortened();
        DamageStore(disk);
        AssertRefusedUnchanged(
            disk,
            Alone,
            "neither meta page is valid",
            "it cannot rebuild the store",
            "recover --salvage-to");

        Lose(disk, StorePath);
        AssertRefusedUnchanged(disk, Alone, "store.hdb' is missing", "No other member has the data");
        Assert.False(disk.FileExists(StorePath));
    }

    [Fact]
    public void W20_Open_StoreIsDamagedAndTheLogIsWhole_SetsTheStoreAsideKeepsItsVoteAndReplays()
    {
        using SimulatedDisk disk = Member(lastIndex: 5);
        DamageStore(disk);
        byte[] store = Read(disk, StorePath);

        using NodeFiles files = DirectoryOpener.Open(Alone, disk, Guid.NewGuid);
        ReplicaRestore restore = Restore(files);

        Assert.Equal(
            (BirthId(1), ClusterId, 1ul), (files.Identity.BirthId, files.Identity.ClusterId, files.Identity.MemberId));
        Assert.Equal((5ul, 0ul, 1ul), (restore.LastIndex.Value, restore.Applied.Value, restore.HardState.Term.Value));
        Assert.Equal(store, Read(disk, $"{QuarantineDirectory}/1-store.hdb"));
        using ApplyBatch batch = Apply(files, 5);
        batch.Commit();
        Assert.Equal(5ul, files.Keyspace.AppliedIndex);
    }

    [Fact]
    public void W20_NoteFailure_DamageOfAStoreThatASnapshotReplaced_DoesNotCondemnTheNewOne()
    {
        using SimulatedDisk disk = Member(lastIndex: 5);
        using NodeFiles files = Open(disk);
        StoreDamagedException damage = DamageRoot(disk, files);
        IncomingSnapshotTests.Install(files);
        files.NoteFailure(damage);
        files.NoteFailure(damage);
        Assert.Null(FindingMark.Read(disk, DataDirectory));

        files.NoteFailure(DamageRoot(disk, files));
        Assert.NotNull(FindingMark.Read(disk, DataDirectory));
    }

    [Fact]
    public void W20_Open_StoreWasFoundDamagedWhileTheNodeRan_IsSetAsideAlthoughItOpens()
    {
        using SimulatedDisk disk = Member(lastIndex: 5);
        using (NodeFiles files = Open(disk))
        {
            // A page that was never written has no valid checksum, and a start does not need it.
            files.NoteFailure(new IOException(
                "It stopped.", new StoreDamagedException(StorePath, new PageId(15), "its checksum does not match")));
        }

        disk.Crash(CrashKind.PowerLost);
        using (NodeFiles files = Open(disk))
        {
            Assert.Equal((0ul, 5ul), (files.Keyspace.AppliedIndex, files.Log.LastIndex));
        }

        using NodeFiles again = Open(disk);
        Assert.Single(disk.ListFiles(QuarantineDirectory));
    }

    [Fact]
    public void R48_W20_Open_StoreIsDamagedAndTheLogBeginsLater_KeepsItsLogItsIdAndTheFile()
    {
        using SimulatedDisk disk = Shortened(Others);
        DamageStore(disk);
        string refusal =
            Assert.Throws<DataFolderException>(() => DirectoryOpener.Open(Stays, disk, Guid.NewGuid)).Message;
        Assert.Contains("it cannot rebuild the store", refusal, StringComparison.Ordinal);
        AssertVotesWithoutItsStore(disk);
    }

    [Fact]
    public void R48_W20_Open_StoreHasGoneBackBehindTheLog_KeepsItsLogItsIdAndTheFile()
    {
        byte[]? before = null;
        using SimulatedDisk disk = Shortened(d => before = Read(d, StorePath), Others);
        using (IDiskFile store = disk.Open(StorePath, DiskFileMode.OpenOrCreate))
        {
            store.SetLength(before!.Length);
            store.Write(0, before);
            store.Flush();
        }

        AssertVotesWithoutItsStore(disk);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Open_AFindingOfTheLastRun_CountsOnlyIfTheDeviceStillHasIt(bool isGone)
    {
        using SimulatedDisk disk = Shortened(Others);
        ulong page;
        using (NodeFiles files = Open(disk))
        {
            page = files.Store.ListFreePages()[0];
            disk.FlipBits(StorePath, ((long)page * 4096) + 100, 1);
            Assert.True(files.Findings.Confirm(files.Store.File.Damaged(page, "its checksum does not match")));
        }

        disk.FlipBits(StorePath, ((long)page * 4096) + 100, (byte)(isGone ? 1 : 2));

        Assert.Equal(isGone, Record.Exception(() => DirectoryOpener.Open(Stays, disk, Guid.NewGuid).Dispose()) is null);
        using NodeFiles again = Open(disk);
        Assert.Equal((isGone, 301ul), (again.Findings.Damage is null, again.Keyspace.AppliedIndex));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Open_LoneNodeLacksAnEntryThatHasRotted_NamesTheLog()
    {
        using SimulatedDisk disk = Member(lastIndex: 3);
        using (NodeFiles files = Open(disk))
        {
            for (ulong index = 4; index < 10; index++)
            {
                byte[] payload = index == 6 ? [.. "rots"u8] : [];
                files.Log.Append(new LogHardState(1, 0, index - 1), [new(index, 1, (byte)EntryKind.Noop, payload)]);
                files.Log.Flush();
            }
        }

        disk.FlipBits(Segments(disk)[0], Read(disk, Segments(disk)[0]).AsSpan().IndexOf("rots"u8), 1);

        AssertRefusedUnchanged(disk, Alone, ".log' is corrupt at byte", "recover --salvage-to");
    }

    [Fact]
    public void Open_LoneNodeThatAnEarlierReleaseHasMarked_KeepsItsStore()
    {
        using SimulatedDisk disk = Shortened();
        Quarantine.MarkStore(disk, DataDirectory);

        using NodeFiles files = DirectoryOpener.Open(Alone, disk, Guid.NewGuid);

        Assert.Equal(301ul, files.Keyspace.AppliedIndex);
    }

    [Theory]
    [InlineData(false, false, QuarantineBudget.MaxIncidents)]
    [InlineData(true, false, 6)]
    [InlineData(true, true, 12)]
    public void Quarantine_IsBoundedOnceItIsReplaced(bool isDiskFull, bool isCatchingUp, int kept)
    {
        using SimulatedDisk disk = Shortened(Others);
        var told = new List<string>();
        using NodeFiles files = DirectoryOpener.Open(Settings, disk, Guid.NewGuid, told.Add);
        string[] names = [.. Enumerable.Range(1, 12).Select(number => $"{number}-store.hdb"), "1-notes.txt"];
        disk.CreateDirectory(QuarantineDirectory);
        Array.ForEach(names, name => Write(disk, Path.Combine(QuarantineDirectory, name), new byte[4096]));
        disk.CapacityBytes = isDiskFull ? disk.UsedBytes : long.MaxValue;
        if (isCatchingUp)
        {
            files.CatchUp.Set();
        }

        files.BoundQuarantine();

        Assert.Equivalent(names[(12 - kept)..], disk.ListFiles(QuarantineDirectory), strict: true);
        AssertDeletionsAreLogged(names[..(12 - kept)], told);
    }

    [Fact]
    public void Quarantine_GivesWayToASnapshot()
    {
        using SimulatedDisk disk = Shortened(Others);
        var told = new List<string>();
        using NodeFiles files = DirectoryOpener.Open(Settings, disk, Guid.NewGuid, told.Add);
        disk.CreateDirectory(QuarantineDirectory);
        Write(disk, Path.Combine(QuarantineDirectory, "1-store.hdb"), new byte[100_000]);
        disk.CapacityBytes = disk.UsedBytes + 150_000;
        using IncomingSnapshot incoming = files.CreateIncomingSnapshot();

        Assert.Equal(SnapshotRoom.Enough, incoming.MakeRoom(200_000));
        Assert.Empty(disk.ListFiles(QuarantineDirectory));
        AssertDeletionsAreLogged(["1-store.hdb"], told);
    }

    [Fact]
    public void Quarantine_GivesWayToARebuild_AndLogsIt()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        DamageStore(disk);
        disk.CapacityBytes = disk.UsedBytes;
        var told = new List<string>();

        DirectoryOpener.Open(Settings, disk, Guid.NewGuid, told.Add).Dispose();

        AssertDeletionsAreLogged(["1-store.hdb"], told);
    }

    [Fact]
    public void Quarantine_IsClearedUnderAPermit_AndLogsIt()
    {
        using SimulatedDisk disk = Shortened(Others);
        var told = new List<string>();
        NodeFiles files = DirectoryOpener.Open(Settings, disk, Guid.NewGuid, told.Add);
        files.Dispose();
        disk.CreateDirectory(QuarantineDirectory);
        Write(disk, Path.Combine(QuarantineDirectory, "1-store.hdb"), new byte[4096]);

        StoreEviction.MakeRoom(disk, files, new StoreRepairEffect("No space.") { MakesRoom = true });

        AssertDeletionsAreLogged(["1-store.hdb"], told);
    }

    [Fact]
    public void Quarantine_LosesTheLogOfAnEvictedMember_AndLogsIt()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        string[] segments = [.. disk.ListFiles(LogDirectory).Select(name => $"1-{name}")];
        var told = new List<string>();

        StoreEviction.Run(disk, DataDirectory, () => Open(disk, birth: 2), told.Add).Dispose();

        AssertDeletionsAreLogged(segments, told);
    }

    [Fact]
    public void Quarantine_LosesTheFilesOfAnEarlierRemoval_AndLogsIt()
    {
        using SimulatedDisk disk = Member(5, others: Others);
        var removed = new StoredIdentity(Discovers.Name, BirthId(1), ClusterId, 1) { IsRemoved = true };
        IdentityFile.Write(disk, DataDirectory, removed);
        disk.CreateDirectory(QuarantineDirectory);
        Write(disk, Path.Combine(QuarantineDirectory, "7-removed-store.hdb"), new byte[4096]);
        var told = new List<string>();

        DirectoryOpener.Open(Discovers, disk, () => BirthId(2), told.Add).Dispose();

        AssertDeletionsAreLogged(["7-removed-store.hdb"], told);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Speed", "Slow")]
    public void W16_Open_SettingAsideIsCutOffAtAnyOperation_EndsAsIfItWereNot(int crashes)
    {
        byte[] log;
        using (SimulatedDisk disk = Damaged())
        {
            log = Read(disk, Segments(disk)[0]);
        }

        bool cut = true;
        for (int first = 1; cut; first += crashes)
        {
            using SimulatedDisk disk = Damaged();
            for (int crash = 0; crash < crashes; crash++)
            {
                disk.InjectFault(null, first + (crash * 3 % 7), DiskFault.PowerCut);
                cut = Record.Exception(() => Open(disk, birth: 10 + crash).Dispose()) is PowerCutException;
                disk.Crash(CrashKind.PowerLostTorn);
            }

            using NodeFiles files = Open(disk, birth: 20);
            Assert.Equal((0ul, (ClusterId, 1ul)), (files.Identity.ClusterId, files.Identity.Replaces));
            Assert.NotEqual(BirthId(1), files.Identity.BirthId);
            Assert.Equal(0ul, files.Log.LastIndex);
            Assert.Equal(0ul, files.Keyspace.AppliedIndex);
            string kept = disk.ListFiles(QuarantineDirectory).Single(f => f.EndsWith(".log", StringComparison.Ordinal));
            Assert.Equal(log, Read(disk, $"{QuarantineDirectory}/{kept}"));
            AssertNamesTheDamage(Restore(files));
            Assert.False(Quarantine.HasRejoinMarker(disk, DataDirectory));
        }
    }

    [Fact]
    public void RecoveryProgress_OpeningTakesLong_IsALineASecond()
    {
        var told = new List<string>();
        var time = new FakeTimeProvider();
        var progress = new RecoveryProgress(told.Add, time);
        progress.Report(10, 100 << 20);
        time.Advance(TimeSpan.FromSeconds(1));
        progress.Report(25 << 20, 100 << 20);
        progress.Report(30 << 20, 100 << 20);
        time.Advance(TimeSpan.FromSeconds(1));
        progress.Report(75 << 20, 100 << 20);
        Assert.Equal(["Verifying the log: 25 % of 100 MiB.", "Verifying the log: 75 % of 100 MiB."], told);
    }

    [Fact]
    public void RecoveryProgress_ReplayTakesLong_IsALineASecondAndOneAtItsEnd()
    {
        var told = new List<string>();
        var time = new FakeTimeProvider();
        var progress = new RecoveryProgress(told.Add, time);
        progress.ReportApplied(110, first: 101, last: 200);
        time.Advance(TimeSpan.FromSeconds(1));
        progress.ReportApplied(150, first: 101, last: 200);
        progress.ReportApplied(160, first: 101, last: 200);
        time.Advance(TimeSpan.FromSeconds(0.5));
        progress.ReportApplied(200, first: 101, last: 200);
        Assert.Equal(
            [
                "Applying the log to the store: entry 150 of 200, 50 %.",
                "Applied entries 101 to 200 of the log to the store in 1.5 s.",
            ],
            told);

        told.Clear();
        new RecoveryProgress(told.Add, time).ReportApplied(200, first: 101, last: 200);
        Assert.Empty(told);
    }

    private static void AssertDeletionsAreLogged(string[] names, List<string> told) => Assert.Equal(
        names.Select(name => Path.Combine(QuarantineDirectory, name)),
        told.Where(text => text.StartsWith("Deleted", StringComparison.Ordinal)).Select(text => text.Split('\'')[1]));

    // Twice: what the first start says the second must find as well.
    private static void AssertRefusedUnchanged(SimulatedDisk disk, NodeSettings settings, params string[] why)
    {
        string[] paths =
            [.. Segments(disk), IdentityPath, .. disk.FileExists(StorePath) ? [StorePath] : Array.Empty<string>()];
        byte[][] before = [.. paths.Select(p => ReadIfPossible(disk, p))];
        for (int start = 0; start < 2; start++)
        {
            string refusal =
                Assert.Throws<DataFolderException>(() => DirectoryOpener.Open(settings, disk, Guid.NewGuid))
                .Message;
            Assert.All(why, w => Assert.Contains(w, refusal, StringComparison.Ordinal));
            Assert.Equal(before, paths.Select(p => ReadIfPossible(disk, p)));
            Assert.False(disk.DirectoryExists(QuarantineDirectory));
        }
    }

    private static byte[] ReadIfPossible(SimulatedDisk disk, string path)
    {
        try
        {
            return Read(disk, path);
        }
        catch (IOException)
        {
            return [];
        }
    }

    private static void AssertNamesTheDamage(ReplicaRestore restore)
    {
        Assert.StartsWith(
            $"The log '{LogDirectory}{Path.DirectorySeparatorChar}", restore.Damage, StringComparison.Ordinal);
        Assert.Contains("is corrupt at byte 4096", restore.Damage, StringComparison.Ordinal);
        Assert.Contains($"'{QuarantineDirectory}'; if no other member", restore.Damage, StringComparison.Ordinal);
    }

    private static SimulatedDisk Damaged()
    {
        SimulatedDisk disk = Member(5, others: Others);
        DamageLog(disk);
        return disk;
    }

    // Bootstrapped alone, with an entry 3 that names others, which the store has not applied; and then one entry of the
    // log is damaged.
    private static SimulatedDisk Grown(ulong damagedIndex)
    {
        SimulatedDisk disk = Member();
        int damagedAt = 0;
        using (NodeFiles files = Open(disk))
        {
            for (ulong index = 2; index <= 5; index++)
            {
                damagedAt = index == damagedIndex ? EndOfLog(disk) : damagedAt;
                LogEntry entry = index == 3
                    ? new LogEntry(
                        index, 1, (byte)EntryKind.Configuration, ConfigurationPayload(files.Identity.BirthId, Others))
                    : new LogEntry(index, 1, (byte)EntryKind.Noop, default);
                files.Log.Append(null, [entry]);
                files.Log.Flush();
            }

            files.Close();
        }

        disk.FlipBits(Segments(disk)[0], damagedAt + 8, 0x10);
        return disk;
    }

    // Records begin at multiples of eight bytes.
    private static int EndOfLog(SimulatedDisk disk) =>
        (Array.FindLastIndex(Read(disk, Segments(disk)[0]), b => b != 0) + 8) & ~7;

    // No later record repeats the vote.
    private static void DamageLog(SimulatedDisk disk) =>
        Array.ForEach([FirstRecordOffset, HardStateOffset], offset => disk.FlipBits(Segments(disk)[0], offset, 0x10));

    private static StoreDamagedException DamageRoot(SimulatedDisk disk, NodeFiles files)
    {
        using ReadTransaction read = files.BeginRead();
        disk.FlipBits(StorePath, ((long)read.Snapshot.Root * 4096) + 100, 1);
        return files.Store.File.Damaged(read.Snapshot.Root, "its checksum does not match");
    }

    private static void AssertVotesWithoutItsStore(SimulatedDisk disk)
    {
        byte[] store = Read(disk, StorePath);
        using NodeFiles files = Open(disk, birth: 2);
        ReplicaRestore restore = Restore(files);
        Assert.Equal(new StoredIdentity("n1", BirthId(1), ClusterId, 1), files.Identity);
        Assert.Equal((301ul, 3), (restore.LastIndex.Value, restore.Configuration!.Members.Count));
        Assert.True(restore.StoreDamage!.IsLost);
        Assert.Equal(store, Read(disk, StorePath));
    }

    private static void DamageStore(SimulatedDisk disk)
    {
        // Both meta pages.
        for (int offset = 16; offset < 64; offset++)
        {
            disk.FlipBits(StorePath, offset, 0xFF);
            disk.FlipBits(StorePath, 4096 + offset, 0xFF);
        }
    }

    // A member whose log begins after what the store has applied for long.
    private static SimulatedDisk Shortened(params string[] others) => Shortened(_ => { }, others);

    private static SimulatedDisk Shortened(Action<SimulatedDisk> before, params string[] others)
    {
        SimulatedDisk disk = Member(3, others: others);
        before(disk);
        using NodeFiles files = Open(disk);
        for (ulong last = 300; last <= 301; last++)
        {
            for (ulong index = files.Log.LastIndex + 1; index <= last; index++)
            {
                files.Log.Append(
                    new LogHardState(1, 0, index - 1),
                    [new LogEntry(index, 1, (byte)EntryKind.Noop, new byte[1 << 10])]);
            }

            files.Log.Flush();
            using (ApplyBatch batch = Apply(files, last))
            {
                batch.Commit();
            }

            files.Store.Checkpoint();
        }

        files.Log.TruncatePrefix(files.Store.OlderDurableMark + 1);
        Assert.True(files.Log.FirstIndex > 1);
        files.LogUpkeep.Tick(_ => { });
        files.Close();
        return disk;
    }
}
