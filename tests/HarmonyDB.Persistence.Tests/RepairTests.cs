using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Repairs beside running actors, queries and projections.</summary>
[Trait("Speed", "Slow")]
public class RepairTests(ProjectionHost host) : IClassFixture<ProjectionHost>
{
    private static readonly RepairOptions Why = new("test");

    private readonly Plugins _plugins = Plugins.Add(host.System);

    private JournalRepairs Repairs => RepairsOf(_plugins);

    [Theory]
    [InlineData("""{"Customer":"ada","Euros":""", "not valid JSON")]
    [InlineData("""{"Customer":"ada","Euro":7}""", "has no Euros")]
    [InlineData("""{"Customer":"ada","Euros":"seven"}""", "$.Euros")]
    public async Task Replacement_ThatCouldNotBeRead_IsRefused(string json, string problem)
    {
        await _plugins.WriteAsync("paid", 1, new EventTypeTests.Paid("ada", 5));
        JournalRepairs repairs = HarmonyPersistence.Get(_plugins.System).Repairs(_plugins.JournalId);
        StoredEvent seen = (await repairs.ReadAsync("paid", 1))!;
        StoredPayload payload =
            StoredPayload.Decode(seen.Data) with { Bytes = System.Text.Encoding.UTF8.GetBytes(json) };

        var refusal =
            await Assert.ThrowsAsync<ArgumentException>(() => repairs.ReplacePayloadAsync(seen, payload, new("test")));

        Assert.Contains(problem, refusal.Message);
        Assert.Equal([new EventTypeTests.Paid("ada", 5)], await _plugins.PayloadsAsync("paid"));
    }

    [Fact]
    public async Task DeletedEvent_ThatHoldsUpAProjection_CanStillBeSkipped()
    {
        var projections = new HarmonyProjections(host.System);
        await _plugins.Streams.AppendAsync(new("a", [new(1, new byte[] { 255 })]));
        await _plugins.WriteAsync("a", 2, "good");
        projections.Start(new Chain(_plugins.Identifier) { JournalPluginId = _plugins.JournalId });
        await _plugins.DeleteAsync("a", 2);
        await projections.UntilAsync(_plugins.Identifier, status => status is { Failure: not null, HeldEvents: 2 });

        RepairResult skipped = await Repairs.SkipAsync(await ReadAsync("a", 1), Why);

        Assert.Equal(RepairOutcome.Done, skipped.Outcome);
        Assert.Equal(Link.Of("good"), await projections.LinkAsync(_plugins.Identifier));
        await Testing.Poll.UntilAsync(
            "they are gone", async () => (await _plugins.Streams.StatisticsAsync()).Events == 0);
    }

    [Fact]
    public async Task UnreadableEvent_IsSkipped_AndItsActorAndAStuckProjectionGoOn()
    {
        var projections = new HarmonyProjections(host.System);
        await _plugins.WriteAsync("a", 1, "first");
        await _plugins.Streams.AppendAsync(new("a", [new(2, new byte[] { 255 })]));
        await _plugins.WriteAsync("a", 3, "last");
        projections.Start(new Chain(_plugins.Identifier) { JournalPluginId = _plugins.JournalId });
        await projections.UntilAsync(_plugins.Identifier, status => status.Failure is not null);
        var failure = await Assert.ThrowsAsync<UnreadableEventException>(() => _plugins.ReplayAsync("a"));
        Assert.Contains($"harmony journal skip a 2 --journal {Repairs.Journal} --reason", failure.Message);

        RepairResult skipped = await Repairs.SkipAsync(await ReadAsync("a", 2), Why);

        Assert.Equal((RepairOutcome.Done, 1), (skipped.Outcome, skipped.Events));
        IActorRef actor = _plugins.Start("a");
        Assert.Equal(["first", "last"], await actor.StateAsync());
        Assert.Equal(4, await actor.PersistAsync("next"));
        Assert.Equal(Link.Of("first", "last", "next"), await projections.LinkAsync(_plugins.Identifier));
        Assert.Null((await projections.StatusAsync(_plugins.Identifier)).MissedPosition);
        Assert.Equal(3, (await _plugins.AllAsync(_plugins.Queries.CurrentAllEvents())).Count);

        RepairResult shown = await Repairs.UnskipAsync(await ReadAsync("a", 2), Why);
        Assert.Equal([_plugins.Identifier], shown.PassedProjections!.Select(projection => projection.Name));
        await Assert.ThrowsAsync<UnreadableEventException>(() => _plugins.ReplayAsync("a"));
    }

    [Fact]
    public async Task Replacement_FencesTheActor_AndDeletesItsSnapshots()
    {
        IActorRef actor = _plugins.Start("a");
        await actor.PersistAsync("card 4111");
        await actor.SnapshotAsync();
        StoredEvent seen = await ReadAsync("a", 1);
        StoredPayload masked = Replace(StoredPayload.Decode(seen.Data), "4111", "****");
        RepairOptions deleting = Why with { Snapshots = RepairSnapshots.Delete };

        Assert.Equal(RepairOutcome.SnapshotsNeedChoice, (await Repairs.ReplacePayloadAsync(seen, masked, Why)).Outcome);
        Assert.Equal(1, (await Repairs.ReplacePayloadAsync(seen, masked, deleting)).DeletedSnapshots);
        Assert.Equal(RepairOutcome.EventChanged, (await Repairs.ReplacePayloadAsync(seen, masked, deleting)).Outcome);
        Assert.Equal(RepairOutcome.EventChanged, (await Repairs.UnskipAsync(seen, Why)).Outcome);

        Assert.IsType<WriterConflictException>(
            (await actor.Ask<SaveSnapshotFailure>(new Recorder.TakeSnapshot(), Plugins.Timeout)).Cause);
        await Assert.ThrowsAsync<WriterConflictException>(() => actor.PersistAsync("on the old state"));
        Assert.Equal(["card ****"], await _plugins.Start("a").StateAsync());
        StoredEvent now = await ReadAsync("a", 1);
        Assert.Equal((seen.Position, seen.Timestamp), (now.Position, now.Timestamp));
        Assert.Equal(1, await Repairs.ListAsync().CountAsync());
    }

    [Fact]
    public async Task Replacement_ThatKeepsTheMeaning_LeavesTheActorAndItsSnapshots()
    {
        IActorRef actor = _plugins.Start("a");
        await actor.PersistAsync("one");
        await actor.SnapshotAsync();
        StoredEvent seen = await ReadAsync("a", 1);

        RepairResult result = await Repairs.ReplacePayloadAsync(
            seen, StoredPayload.Decode(seen.Data) with { Manifest = "v2" }, Why with { KeepsMeaning = true });

        Assert.Equal(RepairOutcome.Done, result.Outcome);
        Assert.Equal(2, await actor.PersistAsync("two"));
        Assert.NotNull(await _plugins.LoadAsync("a"));
        Assert.Equal("v2", (await _plugins.ReplayAsync("a")).Events[0].Manifest);
    }

    [Fact]
    public async Task SnapshotInAnotherJournal_IsFencedToo()
    {
        Plugins other = Plugins.Add(host.System);
        IActorRef actor =
            host.System.ActorOf(Props.Create(() => new Recorder("a", _plugins.JournalId, other.SnapshotStoreId)));
        await actor.PersistAsync("one");
        await actor.SnapshotAsync();

        await Repairs.SkipAsync(await ReadAsync("a", 1), Why);

        Assert.IsType<WriterConflictException>(
            (await actor.Ask<SaveSnapshotFailure>(new Recorder.TakeSnapshot(), Plugins.Timeout)).Cause);
    }

    [Fact]
    public async Task Recovery_WhoseSnapshotWasLoadedBeforeARepair_Fails()
    {
        await _plugins.WriteAsync("a", 1, "one");
        await _plugins.SaveAsync("a", 1, "state");
        IActorRef actor = _plugins.Start("other");
        var store = new PluginStore(host.System, PluginSettings.From(host.System, _plugins.JournalId));
        StreamOrigin loaded = (await store.Streams.LoadSnapshotAndOriginAsync("a", new(), default)).Origin;
        await Repairs.SkipAsync(await ReadAsync("a", 1), Why with { Snapshots = RepairSnapshots.Delete });
        await actor.StateAsync();
        RecoveredWriter.Loaded(actor, store, "a", loaded);
        RecoveredWriter.Recover(actor, store, "a");

        (StreamVersion version, StreamOrigin origin) = await store.Streams.GetVersionAndOriginAsync("a", default);

        Assert.Throws<WriterConflictException>(() => RecoveredWriter.Of(actor)!.Recovers(version, origin));
    }

    [Fact]
    public async Task Rewrite_ThatIsInterruptedOrRunsTwice_ChangesEachEventOnce()
    {
        await _plugins.WriteAsync("a", 1, Texts(0, 3000).Select(object (text) => Plugins.Tag(text, "old")));
        await _plugins.WriteAsync("b", 1, "e-other");
        int calls = 0;
        Task<RepairResult> RewriteAsync(int failsAt) => Repairs.RewritePayloadsAsync(
            "longer",
            manifest: null,
            tag: "old",
            payload => Interlocked.Increment(ref calls) == failsAt
                ? throw new FormatException()
                : Replace(payload, "e", "ee"),
            Why);

        var failure = await Assert.ThrowsAsync<FormatException>(() => RewriteAsync(failsAt: 1500));
        Assert.Contains("failed at event 1500 of \"a\" (offset 1500).", failure.Message, StringComparison.Ordinal);
        Assert.Equal(1024, await Repairs.ListAsync().Select(record => record.Events).SumAsync());
        RepairResult[] results = await Task.WhenAll(Task.Run(() => RewriteAsync(0)), Task.Run(() => RewriteAsync(0)));

        Assert.Equal([3000, 3000], results.Select(result => result.Events));
        Assert.Equal(Texts(0, 3000).Select(text => $"e{text}"), await _plugins.PayloadsAsync("a"));
        Assert.Equal(["e-other"], await _plugins.PayloadsAsync("b"));
        await _plugins.WriteAsync("b", 2, Plugins.Tag("e-new", "old"));
        Assert.Equal(3000, (await RewriteAsync(failsAt: calls + 1)).Events);
        Assert.Equal(3000, (await Repairs.ListAsync().SingleAsync()).Events);
    }

    [Fact]
    public async Task Rewrite_ThatIsFinished_NeverCallsItsFunctionAgain_UntilItIsForgotten()
    {
        await _plugins.WriteAsync("a", 1, "e", "other");
        Task<RepairResult> RewriteAsync(string old) =>
            Repairs.RewritePayloadsAsync("mask", null, null, payload => Replace(payload, old, "*"), Why);
        await Repairs.RewritePayloadsAsync(
            "mask", null, null, payload => payload.Bytes.Length < 5 ? Replace(payload, "e", "*") : payload, Why);

        Assert.Equal(1, (await RewriteAsync("th")).Events);
        Assert.Equal(["*", "other"], await _plugins.PayloadsAsync("a"));
        Assert.True(await Repairs.ForgetRewriteAsync("mask"));
        Assert.Equal(1, (await RewriteAsync("th")).Events);
    }

    [Fact]
    public async Task Rewrite_WhoseFunctionParsesASkippedEvent_NamesItInTheSameException()
    {
        await _plugins.WriteAsync("a", 1, "e");
        await Repairs.SkipAsync(await ReadAsync("a", 1), Why);

        var failure = await Assert.ThrowsAnyAsync<JsonException>(() => Repairs.RewriteAsync(
            "parse", null, seen => JsonSerializer.Deserialize<EventReplacement>(seen.Data.Span), Why));

        Assert.EndsWith("event 1 of \"a\" (offset 1), which is skipped.", failure.Message, StringComparison.Ordinal);
        Assert.Equal(("$", "a"), (failure.Path, failure.Data["HarmonyDB.Stream"]));
    }

    [Fact]
    public async Task Projection_ThatKeepsAnOldEffect_IsListedByEveryCall_UntilItIsDismissed()
    {
        var projections = new HarmonyProjections(host.System);
        var catalog = new ProjectionCatalog(HarmonyDb.Connect(host.System));
        string name = _plugins.Identifier;
        await _plugins.WriteAsync("a", 1, Texts(0, EventRepairRules.MaxEventsPerStep).Append("odd"));
        projections.Start(new Chain(name) { JournalPluginId = _plugins.JournalId });
        await projections.WaitForAsync(name);
        Task<RepairResult> RewriteAsync(bool fails) => Repairs.RewritePayloadsAsync(
            "longer",
            null,
            null,
            payload => fails && payload.Bytes.Span.IndexOf("odd"u8) >= 0
                ? throw new FormatException()
                : Replace(payload, "e", "ee"),
            Why);
        await Assert.ThrowsAsync<FormatException>(() => RewriteAsync(fails: true));

        RepairResult continued = await RewriteAsync(fails: false);
        ProjectionStatus seen = Assert.Single(continued.PassedProjections!);
        Assert.Equal((1024, 1024, 1), (continued.Events, seen.RepairedEvents, seen.RepairedPosition));
        Assert.Equal(ProjectionState.Running, seen.State);
        Assert.Single((await RewriteAsync(fails: false)).PassedProjections!);
        Assert.Empty((await Repairs.UnskipAsync(await ReadAsync("a", 7), Why)).PassedProjections!);

        await Repairs.SkipAsync(await ReadAsync("a", 7), Why);
        RepairResult repeated = await Repairs.SkipAsync(await ReadAsync("a", 7), Why);
        Assert.Equal(RepairOutcome.NothingToDo, repeated.Outcome);
        Assert.False(await catalog.DismissRepairsAsync(seen));
        Assert.True(await catalog.DismissRepairsAsync(Assert.Single(repeated.PassedProjections!)));
        Assert.Null((await projections.StatusAsync(name)).RepairedPosition);
    }

    [Fact]
    public async Task Projection_GetsAnEventThatGainsItsTag_AlsoIfTheMeaningIsKept()
    {
        var projections = new HarmonyProjections(host.System);
        await _plugins.WriteAsync("a", 1, Plugins.Tag("first", "t"), "second");
        projections.Start(new Chain(_plugins.Identifier) { JournalPluginId = _plugins.JournalId, Tag = "t" });
        await projections.WaitForAsync(_plugins.Identifier);
        StoredEvent seen = await ReadAsync("a", 2);

        await Repairs.ReplaceAsync(seen, new(seen.Data) { Tags = ["t"] }, Why with { KeepsMeaning = true });

        Assert.Equal(Link.Of("first", "second"), await projections.LinkAsync(_plugins.Identifier));
    }

    [Fact]
    public async Task SecondChoiceForSnapshots_IsCarriedOut()
    {
        await _plugins.WriteAsync("a", 1, "one");
        await _plugins.SaveAsync("a", 1, "state");
        RepairOptions deleting = Why with { Snapshots = RepairSnapshots.Delete };
        await Repairs.SkipAsync(await ReadAsync("a", 1), Why with { Snapshots = RepairSnapshots.Keep });

        RepairResult second = await Repairs.SkipAsync(await ReadAsync("a", 1), deleting);

        Assert.Equal((RepairOutcome.Done, 0, 1), (second.Outcome, second.Events, second.DeletedSnapshots));
        await _plugins.SaveAsync("a", 1, "the right state");
        Assert.Equal(RepairOutcome.NothingToDo, (await Repairs.SkipAsync(await ReadAsync("a", 1), deleting)).Outcome);
    }

    [Theory]
    [InlineData("", "old")]
    [InlineData("new", "new")]
    public async Task Replacement_KeepsTheWriter_UnlessItNamesAnother(string named, string stored)
    {
        await _plugins.Streams.AppendAsync(new("a", [new(1, new StoredPayload(1, "", default, "", "old").Encode())]));

        await Repairs.ReplacePayloadAsync(await ReadAsync("a", 1), new(7, "v2", default, WriterGuid: named), Why);

        Assert.Equal(stored, StoredPayload.Decode((await ReadAsync("a", 1)).Data).WriterGuid);
    }

    [Fact]
    public async Task Actor_DeletesNoEventsThroughADroppedSnapshot_UntilItHasRecovered()
    {
        IActorRef actor = _plugins.Start("a");
        await actor.PersistAsync("one");
        await actor.SnapshotAsync();

        await _plugins.Streams.Own().DropSnapshotsAsync("a", 0, 1, default);

        await actor.Ask<DeleteMessagesFailure>(new Recorder.DeleteAll(), Plugins.Timeout);
        IActorRef next = _plugins.Start("a");
        Assert.Equal(["one"], await next.StateAsync());
        await next.Ask<DeleteMessagesSuccess>(new Recorder.DeleteAll(), Plugins.Timeout);
    }

    [Fact]
    public async Task Rewrite_ThatFoundNothing_LeavesLaterEventsAlone()
    {
        Task<RepairResult> RewriteAsync() =>
            Repairs.RewritePayloadsAsync("longer", null, null, payload => Replace(payload, "e", "ee"), Why);
        await RewriteAsync();
        await _plugins.WriteAsync("a", 1, "e");

        Assert.Equal(0, (await RewriteAsync()).Events);
        Assert.Equal(["e"], await _plugins.PayloadsAsync("a"));
    }

    [Fact]
    public async Task Projection_ThatIsHandlingTheEvent_DoesNotCommitIt()
    {
        var projections = new HarmonyProjections(host.System);
        (TaskCompletionSource reached, TaskCompletionSource opened) = (new(), new());
        await _plugins.WriteAsync("a", 1, "first", "bad", "last");
        projections.Start(new Chain(_plugins.Identifier)
        {
            JournalPluginId = _plugins.JournalId,
            Then = (e, _, _) => e is "bad" && reached.TrySetResult() ? opened.Task : Task.CompletedTask,
        });
        await reached.Task.WaitAsync(Plugins.Timeout);

        // Only the command itself, as if its caller had died.
        var change = new EventChange(2, EventRepairRules.HashOf(await ReadAsync("a", 2)));
        await _plugins.Streams.Own().RepairAsync(new(RepairKind.Skip, [change], Why), default);
        opened.SetResult();

        Assert.Empty((await Repairs.SkipAsync(await ReadAsync("a", 2), Why)).PassedProjections!);
        Assert.Equal(Link.Of("first", "last"), await projections.LinkAsync(_plugins.Identifier));
    }

    [Fact]
    public async Task Rewrite_OfAManifest_KeepsCompression_AndStopsAtSnapshots()
    {
        Plugins plugins = Plugins.Add(host.System, "compress = on");
        var payload = new StoredPayload(7, "old", Encoding.UTF8.GetBytes(new string('x', 4000)));
        byte[] other = (payload with { SerializerManifest = "" }).Encode();
        await plugins.Streams.AppendAsync(new("a", [new(1, payload.Compress()), new(2, other)]));
        await plugins.Streams.SaveSnapshotAsync("a", new(2, 0, default));
        Task<RepairResult> RenameAsync(RepairOptions options) => RepairsOf(plugins)
            .RewritePayloadsAsync("rename", "old", null, old => old with { SerializerManifest = "new" }, options);

        RepairResult rejected = await RenameAsync(Why);
        RepairResult tried = await RenameAsync(Why with { KeepsMeaning = true, IsDryRun = true });
        RepairResult done = await RenameAsync(Why with { KeepsMeaning = true });

        Assert.Equal(RepairOutcome.SnapshotsNeedChoice, rejected.Outcome);
        Assert.Equal(1, rejected.RejectedEvent?.SequenceNumber);
        Assert.Equal((1, 1), (tried.Events, done.Events));
        IReadOnlyList<StoredEvent> stored = await plugins.Streams.ReadAsync(new()).SingleAsync();
        Assert.Equal(["new", ""], stored.Select(e => StoredPayload.Decode(e.Data).SerializerManifest));
        Assert.Equal(4000u, StoredPayload.InflatedLength(stored[0].Data.Span));
    }

    [Fact]
    public async Task Copy_HasNoSkippedEvent_AndKeepsTheHighestNumber()
    {
        Plugins target = Plugins.Add(host.System);
        await _plugins.WriteAsync("a", 1, "one", "two", "three", "four");
        await Repairs.SkipAsync(await ReadAsync("a", 2), Why);
        await Repairs.SkipAsync(await ReadAsync("a", 4), Why);

        var options = new JournalCopyOptions(_plugins.Queries, _plugins.JournalId)
        {
            TargetJournalPluginId = target.JournalId,
            TargetSnapshotPluginId = target.SnapshotStoreId,
        };
        await new JournalCopy(host.System, options).RunAsync();

        (List<IPersistentRepresentation> events, long highest) = await target.ReplayAsync("a");
        Assert.Equal(["one", "three"], events.Select(e => e.Payload));
        Assert.Equal(4, highest);
    }

    private static StoredPayload Replace(StoredPayload payload, string old, string text) => payload with
    {
        Bytes = Encoding.UTF8.GetBytes(
            Encoding.UTF8.GetString(payload.Bytes.Span).Replace(old, text, StringComparison.Ordinal)),
    };

    private JournalRepairs RepairsOf(Plugins plugins) => HarmonyPersistence.Get(host.System).Repairs(plugins.JournalId);

    private async Task<StoredEvent> ReadAsync(string id, long number) => (await Repairs.ReadAsync(id, number))!;

    /// <summary>The same through a connection string, as an application that may repair.</summary>
    public sealed class Connected : RepairTests, IClassFixture<ConnectedHost>
    {
        public Connected(ConnectedHost host)
            : base(host) => host.System.Settings.Setup.Get<LoginSetup>().Value.AllowRepairs();
    }
}
