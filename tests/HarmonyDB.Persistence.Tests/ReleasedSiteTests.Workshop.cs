using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Fixtures;
using HarmonyDB.Keyspace;
using HarmonyDB.Server.Client;
using HarmonyDB.Storage.Tree;
using Xunit;
using static HarmonyDB.Fixtures.ReleasedDepot;
using static HarmonyDB.Fixtures.ReleasedRepairs;
using static HarmonyDB.Fixtures.ReleasedWorkshop;
using static HarmonyDB.Fixtures.RepairAssertions;

namespace HarmonyDB.Persistence.Tests;

public abstract partial class ReleasedSiteTests
{
    public sealed class Release090() : WithWorkshop("0.9.0", clusterVersion: 8);

    /// <summary>The directory "repaired" has the workshop only in its log.</summary>
    public abstract class WithWorkshop(string release, int clusterVersion) : WithDepot(release, clusterVersion)
    {
        private readonly int _clusterVersion = clusterVersion;

        public static TheoryData<string> RepairedSources => new("repaired", "data", "snapshot", "archive");

        [Theory]
        [InlineData("repaired", 0)]
        [InlineData("data", 12)]
        public void Store_HasTheRecordsOfRepairs_UnlessTheyAreOnlyInTheLog(string source, long records)
        {
            using Store store = Store.Open(PathOf($"{source}/store.hdb"), new StoreOptions());
            using ReadTransaction read = store.BeginRead();

            Assert.Equal(records, read.TryOpenTree("stream-repairs"u8, out var tree) ? (long)tree.Count : 0);
            Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
            Assert.Empty(store.Check().Problems);
        }

        [Theory]
        [MemberData(nameof(RepairedSources))]
        public async Task RepairedEventsAndTheirRecords_AreWhole_AndTheirActorContinues(string source)
        {
            ActorSystem system = await StartWorkshopAsync(source);
            IHarmonyDb db = HarmonyDb.Connect(system);
            IActorRef order = system.ActorOf(Props.Create<OrderActor>());

            await AssertEventsAsync(db.Streams(Workshop));
            await AssertRecordsAsync(new JournalRepairs(db, Workshop), _clusterVersion);
            Assert.Equal(["snapshot 1", "paid", "card ****", "shipped"], await order.Ask<string[]>("read", Timeout));
            Assert.Equal(7, await order.Ask<long>("delivered", Timeout));
        }

        [Theory]
        [MemberData(nameof(RepairedSources))]
        public async Task Rewrite_ContinuesIfItIsUnfinished_AndChangesNoEventTwice(string source) =>
            await AssertRewritesContinueAsync(HarmonyDb.Connect(await StartWorkshopAsync(source)), Workshop);

        [Theory]
        [MemberData(nameof(RepairedSources))]
        public async Task SkippedEvent_IsShownAgain_AndItsProjectionIsReported(string source)
        {
            IHarmonyDb db = HarmonyDb.Connect(await StartWorkshopAsync(source));
            var repairs = new JournalRepairs(db, Workshop);

            RepairResult shown = await repairs.UnskipAsync((await repairs.ReadAsync(Order, 5))!, new("corrected"));

            Assert.Equal(["invoice"], shown.PassedProjections?.Select(projection => projection.Name));
            Assert.Equal(
                ["opened", "paid", "card ****", "right", "shipped"], await TextsAsync(db.Streams(Workshop), Order));
        }

        [Theory]
        [InlineData("repaired", 1, "opened,twice,paid,card 4111,wrong,shipped,delivered")]
        [InlineData("archive", 1, "opened,twice,paid,card 4111,wrong,shipped,delivered")]
        [InlineData("data", 2, "opened,paid,card ****,shipped,delivered")]
        [Trait("Speed", "Slow")]
        public async Task Projection_ThatHadPassedTheRepairs_KeepsTheOldEffectsUntilItIsRebuilt(
            string source, int version, string lines)
        {
            ActorSystem system = await StartWorkshopAsync(source);
            var projections = new HarmonyProjections(system);
            await system.ActorOf(Props.Create<OrderActor>()).Ask("delivered", Timeout);

            projections.Start(new Invoice(version));
            await projections.WaitForAsync("invoice");

            Assert.Equal(
                lines.Split(','), await projections.ReadModel("invoice").Open(Lines).RangeAsync().ToArrayAsync());
        }

        // A session of cluster version 7 would exist only for its owner's login.
        [Fact]
        [Trait("Speed", "Slow")]
        public async Task SessionOfAClient_OutlastsItsLogin()
        {
            Dictionary<string, ulong> sessions = ClientSessionsIn("stopped");
            IHarmonyDb db = await StartServerAsync(PathOf("stopped"));
            RangeResult first = await db.RangeAsync(new RangeRequest(Scanned));
            string session = $"{first.Header.ClusterId},{sessions[Scanner]}";
            using var root = new EtcdClient(
                EtcdClientOptions.Parse(LoginOf("root", Url)) with { RequestTimeout = Timeout });

            await root.AuthDisableAsync(new());

            Assert.True(SessionRules.OutlastsLogin(sessions[Depot]));
            Assert.Equal(Assert.Single(first.KeyValues).ModRevision, await PutAsync(null, $"{session},1,0"));
            await PutAsync(null, $"{session},2,1");
            Assert.Equal(2, (await db.GetAsync(Scanned))!.Version);
        }

        private async Task<ActorSystem> StartWorkshopAsync(string source)
        {
            string directory = await DirectoryFromAsync(source);
            return await _nodes.StartAsync(akka => akka.WithSite(directory).WithWorkshop());
        }
    }
}
