using Akka.Actor;
using Akka.TestKit.Xunit2;
using Google.Protobuf;
using HarmonyDB.Actors;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Testing;
using HarmonyDB.Tests.DataFolder;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>What StorageActor does when the disk is in its way.</summary>
[Trait("Speed", "Slow")]
public sealed class StorageActorTests : TestKit
{
    public StorageActorTests()
        : base(TestSettings.ForActors)
    {
    }

    [Fact]
    public void W5_Swap_RenamingNeedsSpaceAndThereIsNone_WaitsForSomeAndThenTakesTheSnapshot()
    {
        using SimulatedDisk disk = FolderFixture.Member(lastIndex: 3);
        using NodeFiles files = FolderFixture.Open(disk);
        IncomingSnapshotTests.Prepare(files, out SwapStoreEffect swap);
        files.Reserve.GiveUp();
        disk.CopiesOnWrite = true;
        disk.CapacityBytes = 0;
        IActorRef storage = Sys.ActorOf(
            StorageActor.Props(files, FolderFixture.Settings.Store, TimeSpan.FromMinutes(1)));

        storage.Tell(swap, TestActor);
        Assert.Equal(new DiskSpaceChanged(DiskPart.Store, true), ExpectMsg<DiskSpaceChanged>());
        disk.CapacityBytes = long.MaxValue;

        FishForMessage(m => m is StoreSwapped);
        Assert.Equal(swap.Index.Value, files.Keyspace.AppliedIndex);
        Sys.Stop(storage);
    }

    [Fact]
    public void Apply_EntryDoesNotFitOnTheDisk_LogMayBeShortenedAllTheSame()
    {
        using SimulatedDisk disk = FolderFixture.Member(lastIndex: 3);
        using NodeFiles files = FolderFixture.Open(disk);
        IActorRef storage = Sys.ActorOf(
            StorageActor.Props(files, FolderFixture.Settings.Store, TimeSpan.FromMinutes(1)));
        storage.Tell(new ApplyEffect([new Entry(new LogIndex(4), new Term(1), EntryKind.Noop, default)]), TestActor);
        FishForMessage(m => m is EntriesApplied);

        files.Reserve.GiveUp();
        disk.CapacityBytes = 0;
        var large =
            new PutCommand { Key = ByteString.CopyFromUtf8("a"), Value = ByteString.CopyFrom(new byte[1 << 20]) };
        byte[] payload = new CommandBatch { Commands = { new Command { Put = large } } }.ToByteArray();
        storage.Tell(new ApplyEffect([new Entry(new LogIndex(5), new Term(1), EntryKind.Command, payload)]), TestActor);
        FishForMessage(m => m is StoreCheckpointed);
        Assert.Equal(4ul, files.Store.DurableMark);

        disk.CapacityBytes = long.MaxValue;
        FishForMessage(m => m is EntriesApplied);
        Watch(storage);
        Sys.Stop(storage);
        FishForMessage(m => m is Terminated);
    }

    [Fact]
    public void Checkpoint_TakesLongerThanTheThreshold_IsToldWithItsDuration()
    {
        using SimulatedDisk disk = FolderFixture.Member(lastIndex: 3);
        using NodeFiles files = FolderFixture.Open(disk);
        files.Log.Append(null, [new LogEntry(4, 1, (byte)EntryKind.Noop, default)]);
        using (ApplyBatch batch = FolderFixture.Apply(files, 4))
        {
            batch.Commit();
        }

        var time = new SteppingTime(TimeSpan.FromSeconds(2.5));
        IActorRef storage = Sys.ActorOf(
            StorageActor.Props(files, FolderFixture.Settings.Store, TimeSpan.FromSeconds(1), time));
        EventFilter.Warning(contains: "a checkpoint of the store took 2.500 s")
            .ExpectOne(() => storage.Tell(ClockTick.Instance));
        AwaitCondition(() => files.Store.DurableMark == 4);
        Watch(storage);
        Sys.Stop(storage);
        ExpectTerminated(storage);
    }
}
