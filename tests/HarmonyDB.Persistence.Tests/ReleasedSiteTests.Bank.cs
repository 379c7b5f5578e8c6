using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Fixtures;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;
using Xunit;
using static HarmonyDB.Fixtures.BankAssertions;
using static HarmonyDB.Fixtures.ReleasedBank;

namespace HarmonyDB.Persistence.Tests;

public abstract partial class ReleasedSiteTests
{
    /// <summary>The directory "ruled" has the bank only in its log, and so has the archive.</summary>
    public sealed class Release0100() : WithWorkshop("0.10.0", clusterVersion: 9)
    {
        public static TheoryData<string> RuledSources => new("ruled", "data", "snapshot", "archive");

        [Theory]
        [InlineData("ruled", 0)]
        [InlineData("data", 4)]
        public void Store_HasTheRecordsOfRules_UnlessTheyAreOnlyInTheLog(string source, long records)
        {
            using Store store = Store.Open(PathOf($"{source}/store.hdb"), new StoreOptions());
            using ReadTransaction read = store.BeginRead();

            Assert.Equal(records, read.TryOpenTree("stream-rules"u8, out var tree) ? (long)tree.Count : 0);
            Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
            Assert.Empty(store.Check().Problems);
        }

        [Theory]
        [MemberData(nameof(RuledSources))]
        public async Task CommitsAndRepairs_AreWhole_AndContinue(string source)
        {
            ActorSystem system = await StartBankAsync(source);
            IHarmonyDb db = HarmonyDb.Connect(system);
            var collections = new HarmonyCollections(db);
            var repairs = new JournalRepairs(db, Bank);

            await AssertBankEventsAsync(db.Streams(Bank));
            Assert.Equal(2, (await repairs.ListAsync().SingleAsync(record => record.IgnoredRules)).Number);
            await AssertBankRepairsAsync(repairs);
            await TransferAsync(collections, new HarmonyEvents(system, JournalId), "ada", "bob", 1);

            Assert.Equal(
                ["transfer 1: -30", "transfer 2: 5", "transfer 3: -1"],
                await AskAsync<string[]>(system, "ada", "read"));
            Assert.Equal(
                [new("ada", -26), new("bob", 26)], await collections.Open(Balances).ScanAsync().ToArrayAsync());
        }

        // On a node without the rules, since one that has them ends the adoption that is finishing.
        [Theory]
        [MemberData(nameof(RuledSources))]
        public async Task Rules_KeepTheirStatesAndTheirCollections(string source)
        {
            string directory = await DirectoryFromAsync(source);
            ActorSystem system = await _nodes.StartAsync(akka => akka.WithSite(directory).WithHarmonyPersistence(
                new HarmonyJournalOptions(false, Bank) { JournalName = Bank },
                new HarmonySnapshotOptions(false, Bank) { JournalName = Bank }));

            Assert.Equal(
                [
                    new("active", "active", 2, JournalRuleState.Active, 106),
                    new("adopting", "adopting", 2, JournalRuleState.Adopting, 64),
                    new("dropped", "dropped", 2, JournalRuleState.Dropped, 104),
                    new("finishing", "finishing", 2, JournalRuleState.Finishing, 121),
                ],
                await new HarmonyEvents(system, JournalId).ListRulesAsync());
            Assert.Equal([3, 64, 1, 2, 1], await CountsAsync(system));
        }

        [Theory]
        [MemberData(nameof(RuledSources))]
        public async Task Rules_Continue_AndSeeEachEventOnce_UnlessTheyWereForgotten(string source)
        {
            ActorSystem system = await StartBankAsync(source);
            var events = new HarmonyEvents(system, JournalId);
            var collections = new HarmonyCollections(HarmonyDb.Connect(system));

            await AskAsync<long>(system, "finishing", "three");
            await AskAsync<long>(system, "active", "continued");
            await Task.WhenAll(Rules.Select(name => events.AdoptAsync(name))).WaitAsync(Timeout);

            Assert.Equal([4, AdoptingEvents, 2, 3, 2], await CountsAsync(system));
            Assert.Equal(
                ["active appended", "active continued", "active persisted", "finishing three"],
                await collections.Open(Notices).ReceiveAsync(Timeout).Take(4).Select(notice => notice.Item)
                    .Order(StringComparer.Ordinal).ToArrayAsync().AsTask().WaitAsync(Timeout));
            Assert.Equal(4, await collections.Open(Notices).CountAsync());
            await Assert.ThrowsAsync<FormatException>(() => AskAsync<long>(system, "active", Forged));
        }

        [Theory]
        [MemberData(nameof(RuledSources))]
        public async Task ActiveRule_RefusesItsOlderVersion_AndWhatBypassesIt(string source)
        {
            ActorSystem system = await StartBankAsync(source, ruleVersion: 1);
            IHarmonyDb db = HarmonyDb.Connect(system);
            var repairs = new JournalRepairs(db, Bank);
            StoredEvent seen = (await repairs.ReadAsync("active", 1))!;

            await Assert.ThrowsAsync<JournalRuleException>(() => AskAsync<long>(system, "active", "old code"));
            await Assert.ThrowsAsync<JournalRuleException>(() => repairs.SkipAsync(seen, new("mistake")));
            await Assert.ThrowsAsync<JournalRuleException>(
                () => db.Streams(Bank).AppendAsync(new("active-2", [new(1, seen.Data)])));
        }

        [Theory]
        [MemberData(nameof(RuledSources))]
        [Trait("Speed", "Slow")]
        public async Task Projections_KeepWhatARepairDidToThem_AndContinue(string source)
        {
            ActorSystem system = await StartBankAsync(source);
            var projections = new HarmonyProjections(system);
            string[] names = ["marked", "dismissed", "behind"];
            Array.ForEach(names, name => projections.Start(new Statement(name)));
            Assert.Equal(ProjectionState.Paused, (await projections.StatusAsync("behind")).State);

            await projections.SetPausedAsync("behind", false);
            await AskAsync<long>(system, "loan", "closed");

            Assert.Equal(
                [
                    ("granted,twice,repaid,closed", 1, 114), ("granted,twice,repaid,closed", 0, null),
                    ("granted,repaid,closed", 0, null),
                ],
                await Task.WhenAll(names.Select(StateAsync)));

            async Task<(string, long, long?)> StateAsync(string name)
            {
                await projections.WaitForAsync(name);
                string[] entries = await projections.ReadModel(name).Open(Entries).RangeAsync().ToArrayAsync();
                ProjectionStatus status = await projections.StatusAsync(name);
                return (string.Join(',', entries), status.RepairedEvents, status.RepairedPosition);
            }
        }

        [Theory]
        [MemberData(nameof(RuledSources))]
        public async Task DroppedSnapshot_IsCounted_AndItsActorRecoversFromTheEarlierOne(string source)
        {
            ActorSystem system = await StartBankAsync(source);
            var streams = (EventStreams)HarmonyDb.Connect(system).Streams(Bank);

            Assert.Equal(1, (await streams.GetVersionAndOriginAsync("savings", default)).Origin.SnapshotDrops);
            Assert.Equal(["snapshot 1", "paid in"], await AskAsync<string[]>(system, "savings", "read"));
            Assert.Equal(2, await AskAsync<long>(system, "savings", "delete"));
        }

        // In the order of the rules' names.
        private static ValueTask<List<int>> CountsAsync(ActorSystem system) =>
            new HarmonyCollections(HarmonyDb.Connect(system)).Open(Counts).ScanAsync().Select(entry => entry.Value)
                .ToListAsync();

        private static Task<T> AskAsync<T>(ActorSystem system, string id, string text) =>
            system.ActorOf(Props.Create<Customer>(id)).Ask<T>(text, Timeout);

        private async Task<ActorSystem> StartBankAsync(string source, int ruleVersion = 2)
        {
            string directory = await DirectoryFromAsync(source);
            return await _nodes.StartAsync(akka => akka.WithSite(directory).WithBank(ruleVersion));
        }
    }
}
