using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.DataFolder;
using HarmonyDB.Fixtures;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using static HarmonyDB.Fixtures.ReleasedShop;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// The application that release 0.3.0 ran by <c>tests/Fixtures/0.3.0/make.sh</c> finds all its data, and continues.
/// </summary>
public sealed class ReleasedShopTests
{
    // The state hash that the release printed for its snapshot.
    private const ulong SnapshotHash = 0xf53e82f4f92a9ad9;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task DataDirectory_AfterAKill_IsWholeAndContinues()
    {
        await using var nodes = new TestNodes();
        ReleasedArchive.Extract("0.3.0", nodes.Root);

        await AssertShopAsync(nodes, Path.Combine(nodes.Root, "data"));
    }

    [Fact]
    public async Task Snapshot_Restored_IsWholeAndContinues()
    {
        await using var nodes = new TestNodes();
        ReleasedArchive.Extract("0.3.0", nodes.Root);
        string snapshot = Path.Combine(nodes.Root, "snapshot.db");
        Assert.Equal(SnapshotHash, SnapshotFile.Inspect(snapshot, nodes.Root).Hash);

        SnapshotFile.Restore(snapshot, Path.Combine(nodes.Root, "restored"));

        await AssertShopAsync(nodes, Path.Combine(nodes.Root, "restored"));
    }

    private static async Task AssertShopAsync(TestNodes nodes, string directory)
    {
        ActorSystem system = await nodes.StartAsync(akka => akka.WithShop(directory, FreePorts.Take(1)[0]));
        IServiceProvider services = nodes.HostOf(system).Services;
        var collections = services.GetRequiredService<HarmonyCollections>();

        await AssertDictionaryAsync(collections.Open(Users));
        await AssertOtherCollectionsAsync(collections);
        await AssertQueueAsync(collections.Open(Emails)).WaitAsync(Timeout);
        IActorRef account = system.ActorOf(Props.Create<Account>());
        await AssertProjectionAsync(services.GetRequiredService<HarmonyProjections>(), account).WaitAsync(Timeout);
        await AssertRemindersAsync(services.GetRequiredService<HarmonyReminders>(), system, account);
    }

    private static async Task AssertDictionaryAsync(HarmonyDictionary<(string, int), User> users)
    {
        Assert.Equal(
            ["(acme, -1) ada@example.org 36", "(acme, 2) bob@example.org 36", "(zeta, 1) guest@example.org 20"],
            await users.ScanAsync().Select(e => $"{e.Key} {e.Value.Email} {e.Value.Age}").ToArrayAsync());
        Assert.Equal(("acme", 2), (await users.FindAsync(ByEmail, "bob@example.org").SingleAsync()).Key);
        await Assert.ThrowsAsync<UniqueIndexException>(
            () => users.SetAsync(("acme", 3), new User("ada@example.org", 1)).AsTask());

        await users.SetAsync(("acme", 3), new User("old@example.org", 30));
        await users.RemoveAsync(("acme", -1));

        Assert.Equal(
            [("zeta", 1), ("acme", 3), ("acme", 2)],
            await users.FindAsync(ByAge, default(Bounds<int>)).Select(e => e.Key).ToArrayAsync());
    }

    private static async Task AssertOtherCollectionsAsync(HarmonyCollections collections)
    {
        await collections.TransactAsync(async scope =>
        {
            await scope.Open(Admins).AddAsync("amy");
            await scope.Open(Scores).SetAsync("amy", 0);
            await scope.Open(Feed).AddLastAsync("three");
            await scope.Open(Visits).AddAsync(10);
        });

        Assert.Equal(["ada", "amy", "bob"], await collections.Open(Admins).ScanAsync().ToArrayAsync());
        Assert.Equal(
            [("bob", -2), ("amy", 0), ("ada", 1.5)],
            await collections.Open(Scores).RangeAsync().Select(e => (e.Key, e.Value)).ToArrayAsync());
        Assert.Equal(["one", "two", "three"], await collections.Open(Feed).RangeAsync(..).ToArrayAsync());
        Assert.Equal(17, await collections.Open(Visits).GetAsync());
        Assert.Equal(2, await collections.NextAsync("invoices"));
    }

    private static async Task AssertQueueAsync(HarmonyQueue<string> emails)
    {
        QueueItem<string> dead = await emails.DeadLettersAsync().SingleAsync();
        Assert.Equal(("bounces", 2, "no mailbox"), (dead.Item, dead.Attempts, dead.LastError));
        Assert.Equal(Future, (await emails.PeekAsync("delayed"))?.Due);

        // When its claim runs out depends on the clock of the machine that wrote it, so it is not waited for.
        QueueItem<string>? claimed = await emails.PeekAsync("claimed");
        Assert.Equal(("was claimed", 1), (claimed?.Item, claimed?.Attempts));
        Assert.True(await emails.CancelAsync("claimed"));

        Assert.True(await emails.RequeueAsync("dead"));
        await emails.EnqueueAsync("is new");
        SortedSet<string> received = [];
        await foreach (Delivery<string> delivery in emails.ReceiveAsync(Timeout).Take(3))
        {
            received.Add(delivery.Item);
            await emails.AckAsync(delivery);
        }

        Assert.Equal(["bounces", "is new", "is ready"], received);
        Assert.Equal(1, await emails.CountAsync());
    }

    // The release paused it before the event "d".
    private static async Task AssertProjectionAsync(HarmonyProjections projections, IActorRef account)
    {
        HarmonyDictionary<string, string> histories = projections.ReadModel("history").Open(Histories);
        ProjectionStatus status = await projections.StatusAsync("history");
        Assert.Equal((ProjectionState.Paused, 4, 1), (status.State, status.Position, status.Parked));
        Assert.Equal(2, (await projections.ParkedAsync("history").SingleAsync()).SequenceNumber);
        Assert.Equal((true, "abc"), await histories.TryGetAsync("account"));

        Assert.Equal(6, await account.Ask<long>("e"));
        await projections.SetPausedAsync("history", false);
        await projections.WaitAsync("history");

        Assert.Equal((true, "abcde"), await histories.TryGetAsync("account"));
    }

    private static async Task AssertRemindersAsync(HarmonyReminders all, ActorSystem system, IActorRef account)
    {
        ActorReminders reminders = all.ForActor<Account>();
        ActorRegistry.For(system).Register<Account>(account);

        await Poll.UntilAsync("the due reminders have fired", async () =>
            await reminders.GetAsync("overdue") is null
            && await reminders.GetAsync("periodic") == new Reminder("again", Past + Period, Period, 0));

        Assert.Equal(["again", "once"], (await new Plugins(system).PayloadsAsync("account")).Skip(6).Order());
        Assert.Equal(new Reminder("not yet", Future, null, 0), await reminders.GetAsync("distant"));
    }
}
