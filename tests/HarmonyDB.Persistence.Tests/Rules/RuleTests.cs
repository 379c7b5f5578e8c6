using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Streams;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>What persistent actors and transactions see of an active rule.</summary>
[Collection(nameof(SharedNodes))]
public sealed class RuleTests(SharedNodes nodes)
{
    [Fact]
    public async Task SixtyFourActors_OnFourNodes_RaceForTenAddresses()
    {
        Shop[] shops = Shop.On(nodes.Cluster);
        Array.ForEach(shops, shop => shop.AddRule());

        Exception?[] results = await Task.WhenAll(Enumerable.Range(0, 64).Select(
            i => Record.ExceptionAsync(() => shops[i % 4].Plugins.Start($"user-{i}").PersistAsync($"@{i % 10}"))));

        Assert.Equal((10, 54), (results.Count(e => e is null), results.Count(e => e is TakenException)));
        Assert.Equal((10, 10, 10), await shops[0].CountAsync());
        foreach (int winner in Enumerable.Range(0, 64).Where(i => results[i] is null))
        {
            Assert.Equal($"user-{winner}", (
                await shops[0].Collections.Open(shops[0].Owners).TryGetAsync($"@{winner % 10}")).Value);
        }
    }

    [Fact]
    public async Task AcceptedAndRejectedCalls_OfEveryKind_RecoverAsTheyWereReported()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule();
        IActorRef actor = nodes.Local.ActorOf(Props.Create(() => new Mixer(shop.Plugins.JournalId)));

        string[] log = await actor.Ask<string[]>("go", Plugins.Timeout);

        Assert.Equal(
            ["@a", "@b", "deferred", "@c", "@d", "rejected @e 5", "rejected @a 6", "rejected @b 7", "rejected @d 8"],
            log);
        Assert.Equal(["@a", "@b", "@c", "@d"], await shop.Plugins.PayloadsAsync("user-1"));
        Assert.Equal((4, 4, 4), await shop.CountAsync());
        Assert.Equal(9, await shop.Plugins.Start("user-1").PersistAsync("next"));
    }

    [Fact]
    public async Task Rule_ThatReadsEvents_IsToldWhatToDoInstead()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule().Before = async (_, scope) => await shop.Events.In(scope).ReadTaggedAsync(["course"]);

        var misuse =
            await Assert.ThrowsAsync<RuleFailedException>(() => shop.Plugins.Start("user-1").PersistAsync("a"));

        Assert.Contains("in a collection", misuse.Message, StringComparison.Ordinal);
    }

    // AsyncWriteJournal acknowledges writes in the order in which it gets them.
    [Fact]
    public async Task BlockedRule_DelaysNoOtherActor_AndItsWritesShowInTheHandler()
    {
        var shop = new Shop(Add(nodes.Local));
        using var blocked = new SemaphoreSlim(0);
        using var release = new ManualResetEventSlim();
        shop.AddRule().Before = (e, _) =>
        {
            if (e.Stream == "user-slow")
            {
                blocked.Release();
                release.Wait(Plugins.Timeout);
            }

            return Task.CompletedTask;
        };
        Task<long> slow = shop.Plugins.Start("user-slow").PersistAsync("@slow");
        await blocked.WaitAsync(Plugins.Timeout);

        await shop.Plugins.Start("user-other").PersistAsync("@other").WaitAsync(TimeSpan.FromSeconds(20));
        await shop.Plugins.Start("outside").PersistAsync("@other").WaitAsync(TimeSpan.FromSeconds(20));
        Task<object[]> recovered = shop.Plugins.Start("user-slow").StateAsync();

        Assert.False(slow.IsCompleted);
        release.Set();
        await slow;
        Assert.Equal((3, 2, 2), await shop.CountAsync());
        Assert.Equal(["@slow"], await recovered);
    }

    [Fact]
    public async Task Rejection_OnAStaleRead_IsNotReported()
    {
        var shop = new Shop(Add(nodes.Follower));
        UniqueAddress rule = shop.AddRule();
        await shop.Plugins.Start("user-1").PersistAsync("@a");
        int runs = 0;
        rule.Before = async (_, scope) =>
        {
            await scope.Open(shop.Owners).TryGetAsync("@a");
            await HarmonyCollections.OutsideTransactionAsync(
                () => ++runs == 1 ? shop.Collections.Open(shop.Owners).RemoveAsync("@a").AsTask() : Task.CompletedTask);
        };

        Assert.Equal(1, await shop.Plugins.Start("user-2").PersistAsync("@a"));
        Assert.Equal(2, runs);
    }

    [Theory]
    [InlineData("transient", true)]
    [InlineData("wrapped", true)]
    [InlineData("lasting", false)]
    [InlineData("hang", false)]
    public async Task DatabaseError_InARule_IsAWaitOrAFailure_ButNoRejection(string kind, bool succeeds)
    {
        var shop = new Shop(Add(nodes.Local, kind == "hang" ? "request-timeout = 1s" : null));
        int runs = 0;
        var late = new TaskCompletionSource();
        shop.AddRule().Before = (_, _) => (++runs, kind) switch
        {
            (1, "transient") => throw new RequestTimeoutException("No quorum."),
            (1, "wrapped") =>
                throw new InvalidOperationException("Wrapped.", new RequestTimeoutException("No quorum.")),
            (_, "lasting") => throw new CorruptClusterException("Corrupt."),
            (1, "hang") => late.Task,
            _ => Task.CompletedTask,
        };

        object response = (await shop.Plugins.SendAsync(Atomic("user-1", 1, "@a")))[0];
        late.SetResult();

        Assert.IsType(succeeds ? typeof(WriteMessageSuccess) : typeof(WriteMessageFailure), response);
        Assert.Equal(succeeds ? (1, 1, 1) : (0, 0, 0), await shop.CountAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Commit_WithAnUnknownOutcome_ReportsWhatIsStored(bool wasApplied)
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule();
        await shop.Plugins.WriteAsync("user-0", 1, "@taken");
        int commits = 0;
        StreamTransport real = ((IMemberDatabase)HarmonyDb.Connect(nodes.Local)).StreamTransport;
        StreamTransport faulty = real with
        {
            Commit = async (commit, keys, token) =>
            {
                StreamResult? result = ++commits > 1 || wasApplied ? await real.Commit(commit, keys, token) : null;
                return commits > 1 ? result! : throw new OutcomeUnknownException("Lost.", null);
            },
        };
        var settings = PluginSettings.From(nodes.Local, shop.Plugins.JournalId);
        var store = new PluginStore(nodes.Local, settings, _ => new EventStreams(faulty, settings.JournalName));
        AtomicWrite[] writes = [Atomic("user-1", 1, "@a"), Atomic("user-1", 2, "@taken"), Atomic("user-1", 3, "@b")];
        var call = new RuledWriteCall(new(writes, store), writes, RuleSet.Of(nodes.Local, settings.PluginId), store);

        IImmutableList<Exception?>? results = await store.CallAsync("write", "user-1", call.StoreAsync, default);

        Assert.Equal([null, typeof(TakenException), null], results!.Select(e => e?.GetType()));
        Assert.Equal((3, 3, 3), await shop.CountAsync());
    }

    [Fact]
    public async Task LargeCall_IsSplit_ButOneWriteOverTheLimitFails()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule();

        object[] many = await shop.Plugins.SendAsync(
            [.. Enumerable.Range(1, 3000).Select(i => Atomic("user-1", i, $"@{i % 2900}".PadRight(700)))]);
        object[] huge = await shop.Plugins.SendAsync(Atomic("user-2", 1, "@huge", new byte[2 << 20]));

        Assert.Equal(2900, many.TakeWhile(response => response is WriteMessageSuccess).Count());
        Assert.Equal(100, many.Count(response => response is WriteMessageRejected));
        Assert.IsType<TransactionTooLargeException>(Assert.IsType<WriteMessageFailure>(huge[0]).Cause);
        Assert.Equal((2900, 2900, 2900), await shop.CountAsync());
    }

    [Fact]
    public async Task SecondWriter_IsFenced_WithItsRulesWrites()
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule();
        IActorRef old = shop.Plugins.Start("user-1");
        await old.PersistAsync("@a");
        await shop.Plugins.Start("user-1").PersistAsync("@b");

        await Assert.ThrowsAsync<WriterConflictException>(() => old.PersistAsync("@c"));
        Assert.Equal((2, 2, 2), await shop.CountAsync());
    }

    [Fact]
    public async Task Transaction_RunsTheRule_AndCannotPassItWithBytes()
    {
        var shop = new Shop(Add(nodes.Local));
        UniqueAddress rule = shop.AddRule();
        List<long> numbers = [];
        rule.Before = (e, _) => Task.Run(() => numbers.Add(e.SequenceNumber));
        await shop.Plugins.WriteAsync("user-1", 1, "@a");

        await shop.TransactAsync((journal, _) => Task.WhenAll(
            journal.AppendAsync("user-1", Tag("@b", "t")).AsTask(), journal.AppendAsync("user-1", "@c").AsTask()));
        Assert.Equal([1, 2, 3], numbers.Distinct());
        await Assert.ThrowsAsync<TakenException>(
            () => shop.TransactAsync((journal, _) => journal.AppendAsync("user-2", "@a").AsTask()));

        // The rule has written before it threw, so a body that swallows its exception must not commit.
        await Assert.ThrowsAsync<InvalidOperationException>(() => shop.TransactAsync(
            (journal, _) => Record.ExceptionAsync(() => journal.AppendAsync("user-2", "@a").AsTask())));
        foreach (bool alsoTyped in (bool[])[false, true])
        {
            await Assert.ThrowsAsync<JournalRuleException>(() => shop.TransactAsync(async (journal, scope) =>
            {
                await (alsoTyped ? journal.AppendAsync("user-3", "@d") : default);
                await scope.Streams(shop.JournalName).AppendAsync("user-4", new byte[1]);
            }));
        }

        rule.Before = (_, scope) => shop.Events.In(scope).AppendAsync("user-5", "from a rule").AsTask();
        await Assert.ThrowsAsync<RuleFailedException>(() => shop.Plugins.Start("user-6").PersistAsync("x"));
        Assert.Equal((3, 3, 3), await shop.CountAsync());
    }

    [Fact]
    public async Task Writers_WithoutTheRuleOrItsVersion_FailWithTheRemedy()
    {
        Shop[] shops = Shop.On(nodes.Cluster);
        shops[0].AddRule(version: 1);
        await shops[0].Plugins.WriteAsync("user-0", 1, "@a");
        shops[1].AddRule(version: 2);
        await shops[1].Plugins.WriteAsync("user-1", 1, "@b");
        await shops[0].Plugins.WriteAsync("user-0", 2, "@c");

        Assert.Contains("WithHarmonyRule", await FailureAsync(shops[3]), StringComparison.Ordinal);
        await shops[1].Events.AdoptAsync("unique");
        Assert.Contains("higher minimum version", await FailureAsync(shops[0]), StringComparison.Ordinal);
        await shops[3].Plugins.WriteAsync("outside", 1, "@a");
        await shops[3].Plugins.DeleteAsync("user-0", 2);
        Assert.True(await shops[3].Events.DropAsync("unique"));
        Assert.Contains("is not active", await FailureAsync(shops[1]), StringComparison.Ordinal);
        Assert.True(await shops[3].Events.DropAsync("unique", forget: true));
        Assert.Contains("streams with its prefix exist", await FailureAsync(shops[1]), StringComparison.Ordinal);
        Assert.False(await shops[3].Events.DropAsync("unique"));

        static async Task<string> FailureAsync(Shop shop)
        {
            var failure =
                await Assert.ThrowsAsync<JournalRuleException>(() => shop.Plugins.Start("user-9").PersistAsync("@z"));
            Assert.Equal("unique", failure.RuleName);
            return failure.Message;
        }
    }

    [Fact]
    public async Task Tester_RunsARuleInMemory_WithExpiry()
    {
        var clock = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        var shop = new Shop(Add(nodes.Local));
        var rule = new UniqueAddress(shop, 1);
        var tester = new JournalRuleTester(rule, new() { TimeProvider = clock });
        await tester.TransactAsync(
            scope => scope.Open(shop.Owners).SetAsync("@held", "x", TimeSpan.FromHours(1)).AsTask());

        await tester.PersistAsync("user-1", "@a", Tag("@b", "t"));
        await tester.PersistAsync("outside", "@a");
        await tester.ReplayAsync("user-2", "@old");
        await Assert.ThrowsAsync<TakenException>(() => tester.PersistAsync("user-3", "@c", "@held"));
        clock.Advance(TimeSpan.FromHours(2));
        await tester.PersistAsync("user-3", "@held");

        Assert.Equal(["@a", "@b", "@held"], (await tester.EnqueuedAsync(shop.Mail)).Select(item => item.Item).Order());
        Assert.Equal(4, await tester.Collections.Open(shop.Owners).CountAsync());
    }

    private sealed class Mixer : UntypedPersistentActor
    {
        private readonly List<string> _log = [];

        public Mixer(string journal) => JournalPluginId = journal;

        public override string PersistenceId => "user-1";

        protected override void OnRecover(object message)
        {
        }

        protected override void OnCommand(object message)
        {
            if (message is "report")
            {
                Sender.Tell(_log.ToArray());
                return;
            }

            Persist("@a", _log.Add);
            PersistAsync("@b", _log.Add);
            DeferAsync("deferred", _log.Add);
            PersistAllAsync(["@c", "@d"], _log.Add);
            PersistAll(["@e", "@a"], _log.Add);
            PersistAsync("@b", _log.Add);
            Persist("@d", _log.Add);
            Self.Forward("report");
        }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
            _log.Add($"rejected {@event} {sequenceNr}");
    }
}
