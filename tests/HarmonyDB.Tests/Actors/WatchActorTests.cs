using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Tests.DataFolder;
using HarmonyDB.Watches;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>WatchActor over the data directory of a member, with a probe for its StorageActor.</summary>
public sealed class WatchActorTests : TestKit
{
    private const int Readers = 16;

    private readonly NodeFiles _files;

    public WatchActorTests()
        : base(TestSettings.ForActors)
    {
        _files = DirectoryOpener.Open(
            FolderFixture.SettingsWith($"harmony.store.max-readers = {Readers}"), FolderFixture.Member(), Guid.NewGuid);
    }

    [Fact]
    public async Task Join_NoReaderOfTheStoreIsFree_WaitsUntilThereIsOne()
    {
        TestProbe storage = CreateTestProbe("storage");
        IActorRef watch = Sys.ActorOf(WatchActor.Props(_files, storage.Ref, TimeSpan.FromHours(1), new WatchLimits()));
        storage.ExpectMsg<ObserveRevisions>();
        List<ReadTransaction> readers = [.. Enumerable.Range(0, Readers).Select(_ => _files.BeginRead())];
        Watcher stays = CreateWatcher();
        Watcher leaves = CreateWatcher();
        watch.Tell(new JoinWatch(stays));
        watch.Tell(new JoinWatch(leaves));
        watch.Tell(new LeaveWatch(leaves));
        watch.Tell(RevisionApplied.Instance);
        watch.Tell(new Identify(0), TestActor);
        ExpectMsg<ActorIdentity>();
        Assert.False(stays.IsJoined);

        readers.ForEach(r => r.Dispose());
        Assert.Equal(WatchNoticeKind.Joined, (await stays.ReadAsync(default)).Kind);
        watch.Tell(new Identify(0), TestActor);
        ExpectMsg<ActorIdentity>();
        Assert.True(stays.IsJoined);
        Assert.False(leaves.IsJoined);
    }

    [Fact]
    public void Revisions_AreObserved_OnlyWhileThereIsAWatcher()
    {
        IActorRef watch = Sys.ActorOf(WatchActor.Props(_files, TestActor, TimeSpan.FromHours(1), new WatchLimits()));
        ExpectMsg(new ObserveRevisions(Each: false));
        Watcher watcher = CreateWatcher();

        watch.Tell(new JoinWatch(watcher));
        ExpectMsg(new ObserveRevisions(Each: true));
        watch.Tell(new LeaveWatch(watcher));
        ExpectMsg(new ObserveRevisions(Each: false));
    }

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        _files.Dispose();
    }

    private static Watcher CreateWatcher()
    {
        var limits = new WatchLimits();
        return new Watcher(
            new WatchTarget(new WatchRequest(new byte[] { 1 })), progressNotify: false,
            new WatchBudget(limits.TotalBytesMaximum), limits);
    }
}
