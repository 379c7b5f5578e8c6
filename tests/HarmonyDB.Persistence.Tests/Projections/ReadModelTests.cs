using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
[Collection(nameof(ReadModelTests))]
public class ReadModelTests(ProjectionHost host) : IClassFixture<ProjectionHost>
{
    private static readonly DictionaryDefinition<int, string> Rows = new("rows");
    private static readonly IndexDefinition<string, string> ByText = new(Rows, "text", text => text);

    private readonly Plugins _plugins = Plugins.Add(host.System);
    private readonly HarmonyProjections _projections = new(host.System);

    private string Name => _plugins.Identifier;

    private IHarmonyDb Database => HarmonyDb.Connect(host.System);

    [Fact]
    public async Task Events_AreAppliedOnce_AndReadAfterWait()
    {
        await _plugins.WriteAsync("a", 1, Texts(0, 2500));
        var chain = new Chain(Name) { JournalPluginId = _plugins.JournalId };
        _projections.Start(chain);
        for (int i = 1; i <= 30; i++)
        {
            await _plugins.WriteAsync("b", i, $"b{i}");
            Assert.Equal(2500 + i, (await _projections.LinkAsync(Name)).Count);
        }

        Assert.Equal(2530, await chain.CheckEveryRevisionAsync(_plugins));
        ProjectionStatus status = await _projections.StatusAsync(Name);
        Assert.Equal((ProjectionState.Running, 2530, TimeSpan.Zero), (status.State, status.Position, status.Lag));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => _projections.ReadModel(Name).Open(Rows).SetAsync(1, "x").AsTask());
    }

    [Fact]
    public async Task HandlerThatWritesAndThrows_IsNamedAndRetried_AndSkipsNothing()
    {
        bool isBroken = true;
        await _plugins.WriteAsync("a", 1, Texts(1, 5));
        var chain = new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            Then = (e, _, _) => e is "e3" && isBroken ? throw new FormatException("No.") : Task.CompletedTask,
        };
        _projections.Start(chain);

        ProjectionStatus status = await _projections.UntilAsync(Name, s => s.Failure?.Attempts >= 2);

        Assert.Equal((ProjectionState.Failing, 2), (status.State, status.Position));
        Assert.Equal("event 3 of \"a\" (offset 3): FormatException: No.", $"{status.Failure}");
        Assert.True(status.Lag > TimeSpan.Zero);
        Assert.Equal(Link.Of("e1", "e2"), await Chain.ReadAsync(_projections.ReadModel(Name)));
        isBroken = false;
        Assert.Equal(5, await chain.CheckEveryRevisionAsync(_plugins));
        Assert.Null((await _projections.StatusAsync(Name)).Failure);
    }

    [Fact]
    public async Task Parking_RecordsUnreadableFailingSlowAndOversizedEvents_AndPassesThem()
    {
        await _plugins.WriteAsync("a", 1, "first", "throws", "hangs", "many", "huge", "long key", "middle");
        await _plugins.Streams.AppendAsync(new("garbage", [new(1, new byte[] { 255 })]));
        await _plugins.WriteAsync("a", 8, "last");
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            ParkAfterAttempts = 2,
            HandlerTimeout = TimeSpan.FromSeconds(2),
            Then = (e, model, token) => e switch
            {
                "throws" => throw new FormatException("No."),
                "hangs" => Task.Delay(Timeout.Infinite, token),
                "many" => SetRowsAsync(model, 0, 4000, ""),
                "huge" => SetRowsAsync(model, 0, 1, new string('x', 2 << 20)),
                "long key" => model.Open(new SetDefinition<string>("set"))
                    .AddAsync(new string('k', 40_000), cancellationToken: token).AsTask(),
                _ => Task.CompletedTask,
            },
        });

        Assert.Equal(Link.Of("first", "middle", "last"), await _projections.LinkAsync(Name));
        ProjectionFailure[] parked = await _projections.ParkedAsync(Name).ToArrayAsync();
        Assert.Equal([2, 3, 4, 5, 6, 8], parked.Select(failure => failure.Position));
        Assert.All(parked, failure => Assert.Equal(2, failure.Attempts));
        Assert.Contains("HandlerTimeout", parked[1].Error, StringComparison.Ordinal);
        Assert.Equal("garbage", parked[^1].PersistenceId);
        Assert.Equal(0, await _projections.ReadModel(Name).Open(Rows).CountAsync());
        ProjectionStatus status = await _projections.StatusAsync(Name);
        Assert.Equal((ProjectionState.Running, 6), (status.State, status.Parked));
    }

    [Theory]
    [InlineData(200, 1)]
    [InlineData(1, 100_000)]
    public async Task AdapterWithThreeEvents_AtTheEndOfAFullBatch_IsNotSplit(int rows, int rowLength)
    {
        Plugins plugins = Plugins.Add(host.System, WordsAdapter.Settings);
        await plugins.WriteAsync("a", 1, Enumerable.Range(0, 12).Select(n => $"{3 * n} {(3 * n) + 1} {(3 * n) + 2}"));
        var chain = new Chain(plugins.Identifier)
        {
            JournalPluginId = plugins.JournalId,
            Then = (e, model, _) => SetRowsAsync(
                model, rows * int.Parse($"{e}".Split('/')[0], provider: null), rows, new string('x', rowLength)),
        };
        _projections.Start(chain);

        Assert.Equal(36, await chain.CheckEveryRevisionAsync(plugins));
        Assert.Equal(36 * rows, await _projections.ReadModel(chain.Name).Open(Rows).CountAsync());
    }

    [Fact]
    public async Task Indexes_AreMaintained_AndSeenByTheHandler()
    {
        await _plugins.WriteAsync("a", 1, "x", "y", "x");
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            Indexes = [ByText],
            Then = async (e, model, token) =>
            {
                int same = await model.Open(Rows).FindAsync(ByText, $"{e}", token).CountAsync(token);
                await model.Open(Rows).SetAsync((10 * $"{e}"[0]) + same, $"{e}", null, token);
            },
        });
        await _projections.WaitForAsync(Name);
        await _plugins.WriteAsync("a", 4, "x");
        await _projections.WaitForAsync(Name);

        var found = await _projections.ReadModel(Name).Open(Rows).FindAsync(ByText, "x").ToListAsync();
        Assert.Equal([1200, 1201, 1202], found.Select(row => row.Key));
    }

    [Fact]
    public async Task Wait_OnAQuietTagInABusyJournal_Returns_AndTheProjectionWritesNothing()
    {
        await _plugins.WriteTaggedAsync("quiet", "a", 1, "one");
        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId, Tag = "quiet" });
        await _projections.WaitForAsync(Name);
        byte[] key = new ProjectionKeys(Name, 1).Checkpoint;
        long revision = (await Database.GetAsync(key))!.ModRevision;

        await _plugins.WriteTaggedAsync("busy", "b", 1, Texts(0, 100));

        Assert.Equal(Link.Of("one"), await _projections.LinkAsync(Name));
        Assert.Equal(revision, (await Database.GetAsync(key))!.ModRevision);
    }

    [Fact]
    public async Task Wait_WhenTheAwaitedEventIsPurged_Returns()
    {
        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId });
        await _projections.WaitForAsync(Name);
        Assert.True(await _projections.SetPausedAsync(Name, true));
        await _plugins.WriteAsync("a", 1, "one");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => _projections.WaitAsync(Name, new CancellationTokenSource(200).Token));
        Task waiting = _projections.WaitForAsync(Name);

        await _plugins.Streams.PurgeAsync("a");

        await waiting;
        Assert.Equal(ProjectionState.Paused, (await _projections.StatusAsync(Name)).State);
    }

    [Fact]
    public async Task FailingEvent_ThatIsPurged_EndsTheFailure()
    {
        await _plugins.WriteAsync("a", 1, "bad");
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            Then = (_, _, _) => throw new FormatException("No."),
        });
        await _projections.UntilAsync(Name, status => status.Failure is not null);

        await _plugins.Streams.PurgeAsync("a");

        await _projections.UntilAsync(
            Name, status => status is { State: ProjectionState.Running, MissedPosition: null });
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5000)]
    public async Task Rebuild_AfterAPurge_MissesNothing(int purged)
    {
        await _plugins.WriteAsync("erased", 1, Texts(0, purged));
        await _plugins.WriteAsync("a", 1, "kept");
        await _plugins.Streams.PurgeAsync("erased");

        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId });

        Assert.Equal(Link.Of("kept"), await _projections.LinkAsync(Name));
        Assert.Null((await _projections.StatusAsync(Name)).MissedPosition);
    }

    [Theory]
    [InlineData(null, 3, 4L)]
    [InlineData("mine", 3, 3L)]
    [InlineData("mine", 5000, 5000L)]
    [InlineData("third", 3, null)]
    public async Task Rebuild_AfterDeletes_ReportsOnlyItsOwnMissedEvents(string? tag, int deleted, long? missed)
    {
        await _plugins.WriteTaggedAsync("mine", "a", 1, Texts(0, deleted));
        await _plugins.WriteTaggedAsync("other", "b", 1, "other");
        await _plugins.WriteAsync("c", 1, Plugins.Tag("kept", "mine", "third"));
        await _plugins.Streams.DeleteAsync("b", 1);
        await _plugins.Streams.DeleteAsync("a", deleted);
        await UntilEventsAsync(1);

        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId, Tag = tag });

        Assert.Equal(Link.Of("kept"), await _projections.LinkAsync(Name));
        Assert.Equal(missed, (await _projections.StatusAsync(Name)).MissedPosition);
    }

    [Theory]
    [InlineData(new object[] { new string[0] })]
    [InlineData(new object[] { new[] { "t" } })]
    [InlineData(new object[] { new[] { "t", "u" } })]
    public async Task Deletes_DuringAPause_LeaveRecoveriesAtOnce_AndStillReachTheProjection(string[] tags)
    {
        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId, Tags = tags });
        await _plugins.WriteTaggedAsync("t", "a", 1, Texts(1, 2));
        await _projections.WaitForAsync(Name);
        await _projections.SetPausedAsync(Name, true);
        await _plugins.WriteTaggedAsync("t", "a", 3, Texts(3, 8));

        await _plugins.DeleteAsync("a", 10);

        Assert.Empty(await _plugins.PayloadsAsync("a"));
        await UntilEventsAsync(8);
        ProjectionStatus paused = await _projections.StatusAsync(Name);
        Assert.Equal((8, (await _plugins.Streams.StatisticsAsync()).EventBytes), (paused.HeldEvents, paused.HeldBytes));

        await _projections.SetPausedAsync(Name, false);
        Assert.Equal(Link.Of(Texts(1, 10)), await _projections.LinkAsync(Name));
        Assert.Null((await _projections.StatusAsync(Name)).MissedPosition);
        await UntilEventsAsync(0);
    }

    [Fact]
    public async Task Delete_RightAfterTheFirstStart_WaitsUntilTheProjectionExists()
    {
        await _plugins.WriteAsync("a", 1, "first");

        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId });
        await _plugins.DeleteAsync("a", 1);

        Assert.Equal(Link.Of("first"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public async Task NewVersion_IsNotRead_UntilItHasGotAsFarAsThePreviousOne()
    {
        await _plugins.WriteAsync("a", 1, "first", "second");
        await using (var old = new OtherNode(_plugins))
        {
            await old.Run(new Chain(Name)).WaitAsync(Name, 1).WaitAsync(Plugins.Timeout);
        }

        var gate = new Gate();
        _projections.Start(new Chain(Name, 2)
        {
            JournalPluginId = _plugins.JournalId,
            Then = (_, _, _) => gate.PassAsync(),
        });
        await gate.Reached;
        ICollectionScope model = _projections.ReadModel(Name);
        RebuildGate reads = ProjectionNode.Of(host.System).Find(Name).Gate;

        reads.Patience = TimeSpan.Zero;
        await Assert.ThrowsAsync<RequestTimeoutException>(() => Chain.ReadAsync(model));
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => model.Open(Rows, ReadConsistency.Local).ScanAsync().ToListAsync().AsTask());
        await Assert.ThrowsAsync<RequestTimeoutException>(
            () => model.Open(Rows).WatchAsync().FirstAsync().AsTask().WaitAsync(Plugins.Timeout));

        reads.Patience = Plugins.Timeout;
        Task<Link> waiting = Chain.ReadAsync(model);
        gate.Open();
        Assert.Equal(Link.Of("first", "second"), await waiting);
    }

    [Fact]
    public async Task StartsAtEnd_SkipsOnlyEarlierEvents()
    {
        await _plugins.WriteAsync("a", 1, "old");
        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId, StartsAtEnd = true });
        await _projections.WaitForAsync(Name);
        Assert.NotNull((await _projections.StatusAsync(Name)).Owner);
        await _plugins.WriteAsync("a", 2, "new");

        Assert.Equal(Link.Of("new"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public async Task StartsAtEnd_WithAnOutbox_LosesNoBacklogInADrop()
    {
        var mail = new QueueDefinition<string>($"mail-{Guid.NewGuid():N}");
        await _plugins.WriteAsync("a", 1, "old");
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            StartsAtEnd = true,
            Then = (text, model, token) => model.Open(mail).EnqueueAsync((string)text, null, null, token).AsTask(),
        });
        await _plugins.WriteAsync("a", 2, "sent");
        await _projections.WaitForAsync(Name);
        await _projections.SetPausedAsync(Name, true);
        await _plugins.WriteAsync("a", 3, "waiting");

        await _projections.DropAsync(Name, 1);

        Assert.Equal(Link.Of("waiting"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public async Task Drop_OfARunningVersion_DeletesItInSteps_AndRebuildsIt()
    {
        int rows = 2500;
        await _plugins.WriteAsync("a", 1, "one");
        var chain = new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            Then = (_, model, _) => SetRowsAsync(model, 0, rows, ""),
        };
        _projections.Start(chain);
        await _projections.WaitForAsync(Name);
        rows = 1;

        Assert.False(await _projections.DropAsync(Name, 2));
        Assert.True(await _projections.DropAsync(Name, 1));

        Assert.Equal(1, await chain.CheckEveryRevisionAsync(_plugins));
        Assert.Equal(1, await _projections.ReadModel(Name).Open(Rows).CountAsync());
    }

    [Theory]
    [InlineData("lease")]
    [InlineData("pause")]
    [InlineData("drop")]
    [InlineData("drop twice")]
    public async Task Commit_OfASuspendedOwner_Fails(string meanwhile)
    {
        var chain = new Chain(Name) { JournalPluginId = _plugins.JournalId };
        var journal = PluginSettings.From(host.System, _plugins.JournalId);
        var context = new ProjectionContext((ExtendedActorSystem)host.System, new(chain), journal, Database);
        ProjectionTerm suspended = await BeginTermAsync(context);

        // Each leaves the checkpoint with the value that the suspended owner knows.
        await (meanwhile switch
        {
            "lease" => BeginTermAsync(context),
            "pause" => context.Catalog.SetPausedAsync(Name, 1, true),
            _ => (Task)context.Catalog.DropAsync(Name, 1),
        });
        if (meanwhile == "drop twice")
        {
            await BeginTermAsync(context);
            await context.Catalog.DropAsync(Name, 1);
            await BeginTermAsync(context);
        }

        var write = new PutRequest(chain.Keys.Data, "late"u8.ToArray());
        await Assert.ThrowsAsync<TermEndedException>(
            () => suspended.CommitAsync(suspended.Checkpoint with { Position = 1 }, null, [write], default));
        Assert.Null(await Database.GetAsync(chain.Keys.Data));
    }

    [Fact]
    public async Task Commit_OfANodeWithoutDataThatOutlivedARestore_Fails()
    {
        IHarmonyDb restored = LocalReads.Replace(Database, async request =>
        {
            RangeResult result = await Database.RangeAsync(request);
            return result with { Header = result.Header with { ClusterId = result.Header.ClusterId + 1 } };
        });
        var journal = PluginSettings.From(host.System, _plugins.JournalId);
        ProjectionTerm term =
            await BeginTermAsync(new((ExtendedActorSystem)host.System, new(new Chain(Name)), journal, restored));

        await Assert.ThrowsAsync<TermEndedException>(
            () => term.CommitAsync(term.Checkpoint with { Position = 1 }, null, [], default));
    }

    [Fact]
    public async Task OutageOfTheDatabase_IsNoAttempt()
    {
        int reads = 0;
        IHarmonyDb unreliable = LocalReads.Replace(Database, request => !request.CountOnly && ++reads <= 3
            ? throw new RequestTimeoutException("There is no quorum.")
            : Database.RangeAsync(request));
        await _plugins.WriteAsync("a", 1, "one");

        ProjectionNode.Of(host.System).Start(
            new(new Chain(Name) { JournalPluginId = _plugins.JournalId, ParkAfterAttempts = 1 }), null, unreliable);

        Assert.Equal(Link.Of("one"), await _projections.LinkAsync(Name));
        Assert.True(reads > 3);
    }

    [Fact]
    public async Task Owner_WhoseDiskStalls_IsReplaced()
    {
        var chain = new Chain(Name) { JournalPluginId = _plugins.JournalId };
        var member = StallingMember.Over(Database);
        var journal = PluginSettings.From(host.System, _plugins.JournalId);
        var context = new ProjectionContext((ExtendedActorSystem)host.System, new(chain), journal, (IHarmonyDb)member);
        using var stop = new CancellationTokenSource(Plugins.Timeout);
        var balancer = new ProjectionBalancer(context.Database, new OwnerLease(context.Database, stop.Token));
        Task running = new ProjectionRunner(context, balancer).RunAsync(stop.Token, stop.Token);
        await _plugins.WriteAsync("a", 1, "before");
        await context.Catalog.WaitAsync(Name, 1, stop.Token);
        _projections.Start(chain);

        member.Stall();
        await _plugins.WriteAsync("a", 2, "after");

        Assert.Equal(2, await chain.CheckEveryRevisionAsync(_plugins));
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public async Task OverwrittenCheckpoint_IsNamed_AndADropRepairsIt()
    {
        await _plugins.WriteAsync("a", 1, "one");
        var keys = new ProjectionKeys(Name, 1);
        var catalog = new ProjectionCatalog(Database);
        foreach (string value in (string[])["", "null", "{}", "[1]", """{"definition":null,"cluster_id":"1"}"""])
        {
            await Database.PutAsync(keys.Checkpoint, System.Text.Encoding.UTF8.GetBytes(value));
            ProjectionStatus status = await catalog.ListAsync().SingleAsync(listed => listed.Name == Name);
            Assert.Contains($"{Name}/1/checkpoint was overwritten", status.Failure?.Error, StringComparison.Ordinal);
        }

        Assert.True(await catalog.DropAsync(Name, 1));
        _projections.Start(new Chain(Name) { JournalPluginId = _plugins.JournalId });
        Assert.Equal(Link.Of("one"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public void Misuse_ThrowsAtOnce()
    {
        _projections.Start(new External(Name, (_, _) => Task.CompletedTask) { JournalPluginId = _plugins.JournalId });
        var sameName = new IndexDefinition<string, int>(Rows, "text", _ => 1);
        Action[] misuses =
        [
            () => _ = new Chain("a/b"), () => _ = new Chain(""), () => _ = new Chain("a", 0),
            () => _ = new Chain("a") { Tag = "" }, () => _ = new Chain("a") { ParkAfterAttempts = 0 },
            () => _ = new Chain("a") { Tags = [null!] }, () => _ = new Chain("a") { MaxBatchSize = 0 },
            () => _ = new Chain("a") { HandlerTimeout = TimeSpan.Zero },
            () => _ = new External("a", null!) { Parallelism = 0 },
            () => _projections.Start(new Chain(Name, 2)), () => _projections.ReadModel(Name),
            () => _projections.StatusAsync("unknown"),
            () => _projections.Start(new Chain("a") { Indexes = [ByText, sameName] }),
        ];

        Assert.All(misuses, misuse => Assert.ThrowsAny<ArgumentException>(misuse));
    }

    private static async Task SetRowsAsync(ICollectionScope model, int first, int count, string text)
    {
        foreach (int row in Enumerable.Range(first, count))
        {
            await model.Open(Rows).SetAsync(row, text);
        }
    }

    private async Task<ProjectionTerm> BeginTermAsync(ProjectionContext context)
    {
        await Database.PutAsync(context.Keys.Owner, "a node"u8.ToArray());
        return await ProjectionTerm.BeginAsync(
            context, await StoredProjection.ReadAsync(Database, context.Keys, default), default);
    }

    private Task UntilEventsAsync(long count) => Poll.UntilAsync(
        $"the journal has {count} events",
        async () => await _plugins.Streams.StatisticsAsync() is { Pending: 0, Events: var events } && events == count);

    public sealed class Connected(ConnectedHost host) : ReadModelTests(host), IClassFixture<ConnectedHost>;
}
