using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;
using static HarmonyDB.Persistence.Tests.Plugins;

namespace HarmonyDB.Persistence.Tests;

/// <summary>What follows a rejection, and what is none.</summary>
[Collection(nameof(SharedNodes))]
public sealed class RejectionTests(SharedNodes nodes)
{
    private readonly ConcurrentQueue<string> _log = [];

    [Fact]
    public async Task CommandsWithoutASender_ShareARejection_OnlyWithinOneCommand()
    {
        var judged = new TaskCompletionSource();
        (Shop shop, IActorRef actor) = await StartAsync(e => e.Event is "@slow" ? judged.Task : null);
        var sent = new TaskCompletionSource();

        // These gather in one batch while the first is judged.
        Array.ForEach(
            ["@slow", "@taken", "@other"],
            address => actor.Tell(new Action<Scripted>(self => self.PersistAsync(address, _log.Enqueue))));
        Task done = RunAsync(actor, self =>
        {
            self.Persist("@taken", _log.Enqueue);
            self.Persist("@confirmed", _log.Enqueue);
            sent.SetResult();
        });
        await sent.Task;
        judged.SetResult();
        await done;

        Assert.Equal(["@slow", "@other"], await shop.Plugins.PayloadsAsync("user-1"));
    }

    // The JIT inlines a hot rule into its caller, which then counts as the thrower.
    [Fact]
    public void ExceptionFromAMethodThatMayHaveInlinedTheRule_IsNoBug()
    {
        var inlined = Assert.Throws<ArgumentException>(() => Collections.Bounds.Prefix<(string, int)>(1));

        Assert.False(RuleExceptions.IsBug(inlined));
    }

    [Fact]
    public async Task Rejection_CoversTheRestOfItsCommand_AndEachWriteSaysWhy()
    {
        (Shop shop, IActorRef actor) = await StartAsync();

        await RunAsync(actor, self =>
        {
            self.Persist("@a", _log.Enqueue);
            self.Persist("@taken", _log.Enqueue);
            self.PersistAll(["@b", "@c"], _log.Enqueue);
            self.PersistAsync("@a", _log.Enqueue);
            self.Persist("bug", _log.Enqueue);
        });
        await RunAsync(actor, self => self.Persist("@b", _log.Enqueue));

        Assert.Equal(["@a", "@taken: taken", "@b: after 2", "@c: after 2", "@a: taken", "bug: after 5", "@b"], _log);
        Assert.Equal((3, 3, 3), await shop.CountAsync());
    }

    [Theory]
    [InlineData("unserializable")]
    [InlineData("over a limit")]
    public async Task RejectionWithoutARule_CoversTheRestOfItsCommandToo(string kind)
    {
        var plugins = Add(nodes.Local);
        IActorRef actor = nodes.Local.ActorOf(Props.Create(() => new Scripted(plugins.JournalId, _log)));
        object bad = kind == "unserializable" ? new Action(() => { }) : Tag("x", new string('t', 5000));

        await RunAsync(actor, self =>
        {
            self.Persist("before", _log.Enqueue);
            self.Persist(bad, _ => _log.Enqueue("stored"));
            self.Persist("after", _log.Enqueue);
        });

        Assert.Equal("after: after 2", _log.Last());
        Assert.Equal(["before"], await plugins.PayloadsAsync("user-1"));
    }

    [Fact]
    public async Task Rejection_LeavesTheWritesOfAnotherSenderAlone()
    {
        (Shop shop, _) = await StartAsync();
        AtomicWrite ofOther = new(new Persistent("@b", 3, "user-2", sender: nodes.Local.DeadLetters));

        object[] responses =
            await shop.Plugins.SendAsync(Atomic("user-2", 1, "@taken"), Atomic("user-2", 2, "@a"), ofOther);

        Assert.IsType<TakenException>(Assert.IsType<WriteMessageRejected>(responses[1]).Cause.InnerException);
        Assert.Equal(["@b"], await shop.Plugins.PayloadsAsync("user-2"));
    }

    // The first incarnation's acknowledgement lets the second send a batch while its first is being judged.
    [Fact]
    public async Task RestartedActor_NeverRunsTheHandlerOfARejectedEvent()
    {
        Dictionary<object, TaskCompletionSource> gates = new() { ["@old"] = new(), ["@taken"] = new() };
        (Shop shop, IActorRef actor) = await StartAsync(e => gates.GetValueOrDefault(e.Event)?.Task);
        await RunAsync(actor, self => self.PersistAsync("@old", _ => { }));
        actor.Tell(new Action<Scripted>(_ => throw new InvalidOperationException("Restarts it.")));
        actor.Tell(new Action<Scripted>(self => self.PersistAsync<object>("@taken", e => _log.Enqueue($"ran {e}"))));
        actor.Tell(new Action<Scripted>(self => self.DeferAsync("deferred", _log.Enqueue)));

        // The recovery waits for the old write, and the acknowledgement can come on either side of it.
        gates["@old"].SetResult();
        await RunAsync(actor, _ => { });
        actor.Tell(WriteMessagesSuccessful.Instance);
        await RunAsync(actor, _ => { });
        await shop.Plugins.WriteAsync("outside", 1, "behind the deferred batch");
        gates["@taken"].SetResult();

        await Poll.UntilAsync("both have a response", () => _log.Count == 2);
        Assert.Equal(["@taken: taken", "deferred"], _log);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task EventPersistedInOnPersistRejected_IsStored_WithoutAnotherCommand(int events)
    {
        (Shop shop, IActorRef actor) = await StartAsync();

        actor.Tell(new Action<Scripted>(self =>
        {
            self.Declines = true;
            self.PersistAll(((string[])["@taken", "other"])[..events], _log.Enqueue);
        }));

        await Poll.UntilAsync("it is stored", () => _log.Contains("declined"));
        await RunAsync(actor, self => self.Persist("next", _log.Enqueue));
        Assert.Equal(["declined", "next"], await shop.Plugins.PayloadsAsync("user-1"));
        Assert.Empty(AkkaChanges.SeenIn(nodes.Local));
    }

    [Fact]
    public async Task HandlerOfRejections_RunsOnce_AndItsEventsComeBeforeTheNextCommand()
    {
        (Shop shop, IActorRef actor) = await StartAsync();

        actor.Tell(new Action<Scripted>(self =>
        {
            self.PersistAsync("@first", _log.Enqueue);
            self.Try(["@taken", "@a"], cause =>
            {
                _log.Enqueue(cause.GetType().Name);
                self.Try(["declined"], _ => _log.Enqueue("rejected twice"));
            });
            self.Persist("plain", _log.Enqueue);
        }));
        actor.Tell(new Action<Scripted>(_ => _log.Enqueue("second command")));
        await RunAsync(actor, self => self.Try(["@a", "@b"], _ => _log.Enqueue("rejected")));

        Assert.Equal(["@first", "TakenException", "plain: after 2", "declined", "second command", "@a", "@b"], _log);
        Assert.Equal(["@first", "declined", "@a", "@b"], await shop.Plugins.PayloadsAsync("user-1"));
    }

    [Theory]
    [InlineData("null reference", true)]
    [InlineData("cast", true)]
    [InlineData("index of a list", true)]
    [InlineData("missing key", true)]
    [InlineData("empty sequence", true)]
    [InlineData("null key", true)]
    [InlineData("own invalid operation", false)]
    [InlineData("own missing key", false)]
    [InlineData("guard", false)]
    [InlineData("format", false)]
    public async Task Tester_TellsBugsFromRejections(string kind, bool isBug)
    {
        var shop = new Shop(Add(nodes.Local));
        var rule = new UniqueAddress(shop, 1);
        rule.Before = async (e, scope) => _ = kind switch
        {
            "null reference" => (e.Event as Uri)!.Port,
            "cast" => (int)e.Event,
            "index of a list" => new List<int>()[e.Stream.Length],
            "missing key" => new Dictionary<string, int>()[e.Stream],
            "empty sequence" => Enumerable.Empty<int>().First(),
            "null key" => (await scope.Open(shop.Counts).TryGetAsync(null!)).Value,
            "own invalid operation" => throw new InvalidOperationException("Closed."),
            "own missing key" => throw new KeyNotFoundException("No such product."),
            "guard" => Guard(-1),
            _ => int.Parse(e.Stream, provider: null),
        };

        Exception? thrown = await Record.ExceptionAsync(() => new JournalRuleTester(rule).PersistAsync("user-1", "x"));

        Assert.NotNull(thrown);
        Assert.Equal(isBug, thrown is RuleFailedException);

        static int Guard(int amount)
        {
            ArgumentOutOfRangeException.ThrowIfNegative(amount);
            return amount;
        }
    }

    [Theory]
    [InlineData("actor")]
    [InlineData("transaction")]
    [InlineData("adoption")]
    public async Task BugInARule_FailsTheWrite_AndDegradesTheHealth(string writer)
    {
        var shop = new Shop(Add(nodes.Local));
        shop.AddRule(pending: writer == "adoption").Before = (e, _) => (Task)e.Event;
        string id = $"user-{shop.Plugins.Identifier}";
        await (writer == "adoption" ? shop.Plugins.WriteAsync(id, 1, "x") : Task.CompletedTask);

        Exception? failure = writer switch
        {
            "actor" => Assert.IsType<WriteMessageFailure>((await shop.Plugins.SendAsync(Atomic(id, 1, "x")))[0]).Cause,
            "adoption" => await Record.ExceptionAsync(() => shop.Events.AdoptAsync("unique")),
            _ => await Record.ExceptionAsync(
                () => shop.TransactAsync((journal, _) => journal.AppendAsync(id, "x").AsTask())),
        };

        Assert.IsType<InvalidCastException>(Assert.IsType<RuleFailedException>(failure).InnerException);
        HealthCheckResult health = await RuleHealth.CheckAsync(nodes.Local, default);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains($"event 1 of \"{id}\" with InvalidCastException", health.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NetworkClient_GetsTheNameOfTheRuleThatRefusesIt()
    {
        await using var own = new TestNodes { IsConnected = true };
        var shop = new Shop(new Plugins(await own.StartLocalAsync()));
        shop.AddRule();
        await shop.Plugins.WriteAsync("user-1", 1, "@a");
        using var client = new HarmonyDbClient(EtcdClientOptions.Parse(ApplicationLogin.For(own.ServerUrl!)));

        var refusal = await Assert.ThrowsAsync<JournalRuleException>(
            () => client.Streams().AppendAsync(new("user-2", [new(1, default)])));

        Assert.Equal("unique", refusal.RuleName);
    }

    // Each letter is a write of one event. A capital one was rejected in some attempt; '?' is another writer's event.
    [Theory]
    [InlineData("ab", "ab", "OwnAttempt")]
    [InlineData("aBc", "a-c", "OwnAttempt")]
    [InlineData("AB", "ab", "OwnAttempt")]
    [InlineData("AB", "--", "Unknown")]
    [InlineData("aB", "a?", "WriterOfOtherEvents")]
    [InlineData("ab", "a-", "WriterThatSkippedAWrite")]
    public void EarlierAttempt_IsRecognizedByItsStoredBytes(string writes, string stored, string expected)
    {
        AppendRequest[] spent =
            [.. writes.Select((c, i) => new AppendRequest("s", [new(i + 1, new[] { (byte)(c | ' ') })]))];
        Dictionary<long, StoredEvent> found = stored
            .Select((c, i) => new StoredEvent("s", i + 1, i + 1, 0, [], new[] { (byte)c }))
            .Where(e => e.Data.Span[0] != '-').ToDictionary(e => e.SequenceNumber);

        Assert.Equal(expected, $"{EarlierAttempt.Judge(spent, found, i => char.IsUpper(writes[i]))}");
    }

    // The second message is stashed until the first one's Persist calls have ended.
    private static Task<bool> RunAsync(IActorRef actor, Action<Scripted> command)
    {
        actor.Tell(command);
        return actor.Ask<bool>(true, Plugins.Timeout);
    }

    private async Task<(Shop, IActorRef)> StartAsync(Func<RuleEvent, Task?>? before = null)
    {
        var shop = new Shop(Add(nodes.Local));
        UniqueAddress rule = shop.AddRule();
        await shop.Plugins.WriteAsync("user-0", 1, "@taken");
        rule.Before = (e, _) => e.Event is "bug" ? (Task)e.Event : before?.Invoke(e) ?? Task.CompletedTask;
        return (shop, nodes.Local.ActorOf(Props.Create(() => new Scripted(shop.Plugins.JournalId, _log))));
    }

    private sealed class Scripted : RuledPersistentActor
    {
        private readonly ConcurrentQueue<string> _log;

        public Scripted(string journal, ConcurrentQueue<string> log)
        {
            JournalPluginId = journal;
            _log = log;
            RecoverAny(_ => { });
            Command<Action<Scripted>>(command => command(this));
            Command<bool>(ping => Sender.Tell(ping));
        }

        public override string PersistenceId => "user-1";

        public bool Declines { get; set; }

        public void Try(string[] events, Action<Exception> rejected) => PersistAll(events, _log.Enqueue, rejected);

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
        {
            _log.Enqueue($"{@event}: {(cause is EarlierEventRejectedException e ? $"after {e.SequenceNr}" : "taken")}");
            if (Declines && @event is "@taken")
            {
                Persist("declined", _log.Enqueue);
            }
        }
    }
}
