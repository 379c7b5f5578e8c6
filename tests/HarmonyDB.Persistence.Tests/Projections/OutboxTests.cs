using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
[Collection(nameof(OutboxTests))]
public class OutboxTests(ProjectionHost host) : IClassFixture<ProjectionHost>
{
    private readonly Plugins _plugins = Plugins.Add(host.System);
    private readonly HarmonyProjections _projections = new(host.System);
    private readonly HarmonyCollections _collections = new(HarmonyDb.Connect(host.System));

    private string Name => _plugins.Identifier;

    private QueueDefinition<string> Mail => field ??= new(Name);

    [Fact]
    public async Task Item_CarriesTheSpanOfItsBatch()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref span) => span.Name == $"project {Name}" ? ActivitySamplingResult.AllData : default,
        };
        ActivitySource.AddActivityListener(listener);
        await _plugins.WriteAsync("a", 1, "one");
        _projections.Start(Sender(1, async (_, mail) => await mail.EnqueueAsync(Activity.Current!.Id!)));
        await _projections.WaitForAsync(Name);

        HarmonyQueue<string> queue = _collections.Open(Mail);
        var worker = new Demand(TimeSpan.FromHours(1), () => 1);
        await new ClaimRound(queue.Store, queue.Store.NewWorker(1, worker.ClaimFor)).RunAsync([worker], default);

        Claim claim = Assert.Single(await worker.Done.Task.WaitAsync(TimeSpan.Zero));
        Assert.Equal(queue.DeliveryOf(claim).Item, claim.Record.Notes.TraceParent);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EachEvent_GivesItsItemsOnce_AcrossFullBatchesAndARebuild(bool hasIds)
    {
        await _plugins.WriteAsync("a", 1, Texts(1, 40));
        Chain chain = Sender(1, async (e, mail) =>
        {
            for (int copy = 0; copy < 50; copy++)
            {
                await mail.EnqueueAsync($"{e}", id: hasIds ? $"{e}/{copy}" : null);
            }
        });
        _projections.Start(chain);
        await _projections.WaitForAsync(Name);
        Assert.Equal(2000, await _collections.Open(Mail).CountAsync());
        await _collections.DropAsync(Mail);

        await _projections.DropAsync(Name, 1);
        await _plugins.WriteAsync("a", 41, "new");

        Assert.Equal(41, await chain.CheckEveryRevisionAsync(_plugins));
        Assert.Equal(Enumerable.Repeat("new", 50), await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task Event_ThatMeetsADroppedQueue_WaitsForItsKeysToGo_AndDoesNotFail()
    {
        await _collections.Open(Mail).EnqueueAsync("old");
        IHarmonyDb database = HarmonyDb.Connect(host.System);
        byte[] definition = new CollectionKeys(CollectionKeys.Root, Name).Definition;
        KeyValue stored = (await database.RangeAsync(new(definition))).KeyValues[0];
        await database.PutAsync(
            definition, (Descriptor.Parse(Name, stored.Value.Span) with { Dropping = true }).ToBytes());
        await _plugins.WriteAsync("a", 1, "new");

        // Its own exception would park the event.
        await RunToEndAsync(Sender(1, async (e, mail) =>
        {
            if (await Record.ExceptionAsync(() => SendAsync(e, mail)) is not null)
            {
                throw new FormatException();
            }
        }));

        Assert.Equal(["new"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task TwoVersions_ThatRace_SendEachEventOnce_AlsoThoseThatOneIgnores()
    {
        var gate = new Gate();
        await _plugins.WriteAsync("a", 1, Texts(1, 1100));
        Chain old = Sender(1, async (e, mail) =>
        {
            await mail.EnqueueAsync($"{e}");
            await gate.PassAsync();
        });
        _projections.Start(old);
        await gate.Reached;

        await using (var other = new OtherNode(_plugins))
        {
            await other.Run(Sender(2, (e, mail) => e is "e7" ? Task.CompletedTask : mail.EnqueueAsync($"{e}").AsTask()))
                .WaitAsync(Name, 2).WaitAsync(Plugins.Timeout);
        }

        gate.Open();
        await _plugins.WriteAsync("a", 1101, "e1101");

        Assert.Equal(1101, await old.CheckEveryRevisionAsync(_plugins));
        Assert.Equal(Texts(1, 1101).Cast<string>().Order(), (await ItemsAsync(_collections, Mail)).Order());
    }

    [Fact]
    public async Task ParkedEvent_SendsNothing_UntilARebuildHandlesIt()
    {
        bool isBroken = true;
        await _plugins.WriteAsync("a", 1, Texts(1, 3));
        _projections.Start(Sender(1, async (e, mail) =>
        {
            await mail.EnqueueAsync($"{e}");
            Assert.False(isBroken && e is "e2");
        }));
        await _projections.WaitForAsync(Name);
        Assert.Equal(2, await _collections.Open(Mail).CountAsync());

        isBroken = false;
        await _projections.DropAsync(Name, 1);
        await _projections.WaitForAsync(Name);

        Assert.Equal(["e1", "e3", "e2"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task QueueAddedToARunningVersion_GetsNoOldEventsInARebuild_ExceptParkedOnes()
    {
        bool sends = false;
        await _plugins.WriteAsync("a", 1, Texts(1, 5));
        _projections.Start(Sender(1, (e, mail) =>
        {
            Assert.False(!sends && e is "e2");
            return sends ? mail.EnqueueAsync($"{e}").AsTask() : Task.CompletedTask;
        }));
        await _projections.WaitForAsync(Name);
        sends = true;
        await _plugins.WriteAsync("a", 6, "e6");
        await _projections.WaitForAsync(Name);

        await _projections.DropAsync(Name, 1);
        await _projections.WaitForAsync(Name);

        Assert.Equal(["e6", "e2"], await ItemsAsync(_collections, Mail));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(2, true)]
    [InlineData(1, true)]
    public async Task NewQueue_StartsWhereThePreviousVersionHadGot_ExceptForParkedEvents(int version, bool isDropped)
    {
        await _plugins.WriteAsync("a", 1, Texts(1, 3));
        await RunToEndAsync(Sender(1, (e, _) => e is "e2" ? throw new IOException() : Task.CompletedTask));
        await _plugins.WriteAsync("a", 4, "e4");
        Assert.True(!isDropped || await new ProjectionCatalog(HarmonyDb.Connect(host.System)).DropAsync(Name, 1));

        await RunToEndAsync(Sender(version, SendAsync));

        Assert.Equal(["e2", "e4"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task NewVersion_SendsNothingForOldEventsOfANewKindOrTag()
    {
        await _plugins.WriteTaggedAsync("old", "a", 1, "sent", "ignored");
        await _plugins.WriteTaggedAsync("new", "b", 1, "unselected");
        await RunToEndAsync(Sender(1, (e, mail) => e is "sent" ? SendAsync(e, mail) : Task.CompletedTask, "old"));

        _projections.Start(Sender(2, SendAsync));
        await _plugins.WriteTaggedAsync("new", "b", 2, "later");
        await _projections.WaitForAsync(Name);

        Assert.Equal(["sent", "later"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task ThirdVersion_SendsWhatTheSecondHadLeft_AlthoughTheFirstRanFurther()
    {
        await _plugins.WriteAsync("a", 1, "old");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));
        await RunToEndAsync(Sender(2, SendAsync));
        await _plugins.WriteAsync("a", 2, "left");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));

        await RunToEndAsync(Sender(3, SendAsync));

        Assert.Equal(["left"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task VersionAfterARollbackAndADrop_StartsWhereTheRunningOneHadGot()
    {
        await _plugins.WriteAsync("a", 1, "first");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));
        await RunToEndAsync(Sender(2, SendAsync));
        await new ProjectionCatalog(HarmonyDb.Connect(host.System)).DropAsync(Name, 2);
        await _plugins.WriteAsync("a", 2, "second");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));
        await _plugins.WriteAsync("a", 3, "new");

        await RunToEndAsync(Sender(2, SendAsync));

        Assert.Equal(["new"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task NewQueue_AfterARollbackWithoutADrop_StartsWhereTheRunningOneHadGot()
    {
        await _plugins.WriteAsync("a", 1, "first");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));
        await RunToEndAsync(Sender(2, (_, _) => Task.CompletedTask));
        await _plugins.WriteAsync("a", 2, "second");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));
        await _plugins.WriteAsync("a", 3, "new");

        await RunToEndAsync(Sender(3, SendAsync));

        Assert.Equal(["new"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task NewQueue_GetsTheNewProgramsEvents_ThatThePreviousVersionHasPassedAlready()
    {
        await _plugins.WriteAsync("a", 1, "old");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));
        DateTime started = DateTime.UtcNow;
        await _plugins.WriteAsync("a", 2, "new");
        await RunToEndAsync(Sender(1, (_, _) => Task.CompletedTask));

        await using (var node = new OtherNode(_plugins))
        {
            await FirstCheckpoint.EnsureAsync(node.ContextOf(Sender(2, SendAsync)), started, default);
        }

        await RunToEndAsync(Sender(2, SendAsync));

        Assert.Equal(["new"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task Cancel_ThatFoundNothing_IsNotRepeatedByARebuild()
    {
        await _plugins.WriteAsync("a", 1, "cancel", "send");
        _projections.Start(Sender(
            1, (e, mail) => e is "send" ? mail.EnqueueAsync("x", id: "id").AsTask() : mail.CancelAsync("id").AsTask()));
        await _projections.WaitForAsync(Name);

        await _projections.DropAsync(Name, 1);
        await _projections.WaitForAsync(Name);

        Assert.Equal(["x"], await ItemsAsync(_collections, Mail));
    }

    [Fact]
    public async Task Writes_ThroughInjectedCollections_CommitIfTheyAreMeant()
    {
        await _plugins.WriteAsync("a", 1, "x");
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            ParkAfterAttempts = 1,
            Then = (_, _, token) => HarmonyCollections.OutsideTransactionAsync(
                () => _collections.Open(Mail).EnqueueAsync("x", id: "x", cancellationToken: token).AsTask()),
        });

        await _projections.WaitForAsync(Name);

        Assert.Equal(1, await _collections.Open(Mail).CountAsync());
    }

    [Fact]
    public async Task Writes_ThroughInjectedCollections_Fail_AndReadsWork()
    {
        await _plugins.WriteAsync("a", 1, "enqueue", "transact", "add", "read");
        _projections.Start(Sender(1, (e, _) => e switch
        {
            "enqueue" => _collections.Open(Mail).EnqueueAsync("x").AsTask(),
            "transact" => _collections.TransactAsync(async tx => await tx.Open(Mail).EnqueueAsync("x")),
            "add" => _collections.Open(new CounterDefinition("counter")).AddAsync().AsTask(),
            _ => _collections.TransactAsync(async tx => await tx.Open(Mail).CountAsync()),
        }));

        Assert.Equal(Link.Of("read"), await _projections.LinkAsync(Name));
        Assert.All(
            await _projections.ParkedAsync(Name).ToListAsync(),
            parked => Assert.Contains("model.Open(queue)", parked.Error, StringComparison.Ordinal));
        Assert.Equal(0, await _collections.Open(Mail).CountAsync());
    }

    [Fact]
    public async Task OrderedQueue_DeliversInTheOrderOfEvents_BesideAConsumerAndARebuild()
    {
        var ordered = new QueueDefinition<string>(Name) { OrderedBy = _ => "a", RetryDelay = TimeSpan.Zero };
        HarmonyQueue<string> queue = _collections.Open(ordered);
        Task<List<string>> received = ReceiveAsync();
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            Then = (e, model, token) => model.Open(ordered).EnqueueAsync($"{e}", cancellationToken: token).AsTask(),
        });
        foreach (int first in (int[])[1, 11, 21])
        {
            await _plugins.WriteAsync("a", first, [.. Enumerable.Range(first, 10).Select(i => $"{i}")]);
            await _projections.WaitForAsync(Name);
            await (first == 11 ? _projections.DropAsync(Name, 1) : Task.CompletedTask);
        }

        Assert.Equal(Enumerable.Range(1, 30).Select(i => $"{i}"), await received.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(0, await queue.CountAsync());

        // Every other item fails once.
        async Task<List<string>> ReceiveAsync()
        {
            List<string> items = [];
            await foreach (Delivery<string> next in queue.ReceiveAsync(TimeSpan.FromHours(1)).Take(45))
            {
                bool fails = next.Attempts == 1 && items.Count % 2 == 0;
                items.AddRange(fails ? [] : [next.Item]);
                await (fails ? queue.RetryAsync(next) : queue.AckAsync(next));
            }

            return items;
        }
    }

    [Fact]
    public async Task OrderedQueue_IsNotStarvedByAnotherProducerOfItsKey()
    {
        var ordered = new QueueDefinition<string>(Name) { OrderedBy = _ => "a" };
        HarmonyQueue<string> queue = _collections.Open(ordered);
        await queue.EnqueueAsync("rival");
        await _plugins.WriteAsync("a", 1, "event");
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = _plugins.JournalId,
            Then = async (e, model, token) =>
            {
                // The rival commits meanwhile, unless it must wait for its turn.
                await model.Open(ordered).EnqueueAsync($"{e}", cancellationToken: token);
                await Task.Delay(300, token);
            },
        });

        int rivals = 1;
        Task projected = _projections.WaitForAsync(Name);
        for (; !projected.IsCompleted; rivals++)
        {
            await queue.EnqueueAsync("rival");
        }

        await projected;
        Assert.Equal(rivals + 1, await queue.CountAsync());
    }

    [Fact]
    public async Task Tester_ListsAnOrderedQueueInItsOrder()
    {
        var ordered = new QueueDefinition<string>(Name) { OrderedBy = item => item[..1] };
        var tester = new ProjectionTester(new Chain(Name)
        {
            Then = (e, model, token) => model.Open(ordered)
                .EnqueueAsync($"{e}", e is "a1" ? DateTimeOffset.UtcNow.AddDays(1) : null, null, token).AsTask(),
        });

        await tester.HandleAsync("a", "a1", "a2", "b1");

        Assert.Equal(["b1", "a1", "a2"], (await tester.EnqueuedAsync(ordered)).Select(item => item.Item));
    }

    private static Task SendAsync(object e, HarmonyQueue<string> mail) => mail.EnqueueAsync($"{e}").AsTask();

    private Chain Sender(int version, Func<object, HarmonyQueue<string>, Task> send, string? tag = null) =>
        new(Name, version)
        {
            JournalPluginId = _plugins.JournalId,
            Tag = tag,
            ParkAfterAttempts = 1,
            Then = (e, model, _) => send(e, model.Open(Mail)),
        };

    private async Task RunToEndAsync(Chain version)
    {
        await using var node = new OtherNode(_plugins);
        await node.Run(version).WaitAsync(Name, version.Version).WaitAsync(Plugins.Timeout);
    }

    public sealed class Connected(ConnectedHost host) : OutboxTests(host), IClassFixture<ConnectedHost>;
}
