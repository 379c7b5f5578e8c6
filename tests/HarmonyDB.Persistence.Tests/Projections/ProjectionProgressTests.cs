using System.Collections.Concurrent;
using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
[Collection(nameof(ProjectionProgressTests))]
public class ProjectionProgressTests(ProjectionHost host) : IClassFixture<ProjectionHost>
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(300);

    private readonly Plugins _plugins = Plugins.Add(host.System);
    private readonly HarmonyProjections _projections = new(host.System);

    private string Name => _plugins.Identifier;

    private string Journal => _plugins.JournalId;

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Call_ThatReturnsAfterItsTimeout_IsAnAttempt_AndBatchesShrink(bool isExternal, bool stalls)
    {
        await _plugins.WriteAsync("a", 1, "e1", "slow", "e3");
        _projections.Start(isExternal
            ? new External(Name, (batch, token) => HandleAsync(batch.Events.Any(e => e.Event is "slow"), token))
            {
                JournalPluginId = Journal,
                HandlerTimeout = Short,
                ParkAfterAttempts = 2,
            }
            : new Chain(Name)
            {
                JournalPluginId = Journal,
                HandlerTimeout = Short,
                ParkAfterAttempts = 2,
                Then = (e, _, token) => HandleAsync(e is "slow", token),
            });

        await _projections.WaitForAsync(Name);

        ProjectionFailure parked = await _projections.ParkedAsync(Name).SingleAsync(failure => failure.Position == 2);
        Assert.Contains("HandlerTimeout", parked.Error, StringComparison.Ordinal);

        async Task HandleAsync(bool isSlow, CancellationToken token)
        {
            await Task.Delay(isSlow ? -1 : 0, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await (isSlow && stalls ? _projections.UntilAsync(Name, s => s.Owner is null) : Task.CompletedTask);
        }
    }

    [Fact]
    public async Task Target_IsRejectedWhileForeign_AndRefilledInBoundedBatches_WithoutParking()
    {
        long position = 50;
        List<int> sizes = [];
        _projections.Start(new External(Name, HandleAsync)
        {
            JournalPluginId = Journal,
            MaxBatchSize = 20,
            ParkAfterAttempts = 1,
            Position = () => position,
        });
        await _projections.UntilAsync(Name, status => status.Failure is not null);
        await _plugins.WriteAsync("a", 1, Texts(1, 60));
        await _projections.SetPausedAsync(Name, false);
        await _projections.UntilAsync(Name, s => $"{s.Failure}".Contains("ends at 60", StringComparison.Ordinal));

        position = 0;
        await _projections.WaitForAsync(Name);
        position = 0;
        await _plugins.WriteAsync("a", 61, "e61");
        await _projections.WaitForAsync(Name);

        Assert.Equal([20, 20, 20, 20, 20, 20, 1], sizes);
        Assert.Empty(await _projections.ParkedAsync(Name).ToListAsync());

        Task HandleAsync(ProjectionBatch batch, CancellationToken token)
        {
            Assert.Equal(position, batch.After);
            position = batch.Through;
            sizes.Add(batch.Events.Count);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task Outage_BehindAReadOrAService_ParksNothing()
    {
        (int reads, int calls) = (0, 0);
        IHarmonyDb database = HarmonyDb.Connect(host.System);
        IHarmonyDb hanging = LocalReads.Replace(database, async request =>
        {
            bool hangs = !request.CountOnly && ++reads == 1;
            await (hangs ? _projections.UntilAsync(Name, status => status.Failure is not null) : Task.CompletedTask);
            return await database.RangeAsync(request);
        });
        await _plugins.WriteAsync("a", 1, "one");
        var chain = new Chain(Name)
        {
            JournalPluginId = Journal,
            ParkAfterAttempts = 1,
            HandlerTimeout = TimeSpan.FromSeconds(5),
            Then = (_, _, _) =>
                ++calls < 3 ? throw new IOException("No.", new RequestTimeoutException("No.")) : Task.CompletedTask,
        };

        ProjectionNode.Of(host.System).Start(new(chain), null, hanging);

        Assert.Equal(Link.Of("one"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public async Task Owner_ThatKeepsFailing_IsReplacedByANodeThatSucceeds()
    {
        await _plugins.WriteAsync("a", 1, "new type");
        var old = new Chain(Name) { JournalPluginId = Journal, Then = (_, _, _) => throw new FormatException() };
        await using OtherNode first = new(_plugins), second = new(_plugins);
        first.Run(old);
        ProjectionCatalog catalog = second.Run(old);
        await Poll.UntilAsync("it fails", async () => (await catalog.StatusAsync(Name, 1)).Failure is not null);

        _projections.Start(new Chain(Name) { JournalPluginId = Journal });

        Assert.Equal(Link.Of("new type"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public async Task Projections_SpreadOverNodesThatJoinLater()
    {
        await using OtherNode first = new(_plugins), second = new(_plugins), third = new(_plugins);
        List<Chain> all = [.. Enumerable.Range(0, 6).Select(i => new Chain($"{Name}-{i}"))];
        all.ForEach(chain => first.Run(chain));
        await Poll.UntilAsync("one node has all", () => first.Owned == 6);

        all.ForEach(chain => second.Run(chain));
        all.ForEach(chain => third.Run(chain));

        await Poll.UntilAsync("each node has two", () => (first.Owned, second.Owned, third.Owned) == (2, 2, 2));
    }

    [Fact]
    public async Task Skip_ParksOnlyTheNamedEvent_WithItsCause()
    {
        await _plugins.WriteAsync("a", 1, "bad", "good", "bad");
        var error = new IOException(new string('x', 5000), new FormatException("The cause."));
        _projections.Start(new Chain(Name)
        {
            JournalPluginId = Journal,
            Then = (e, _, _) => e is "bad" ? throw error : Task.CompletedTask,
        });
        await _projections.UntilAsync(Name, status => status.Failure?.Position == 1);

        Assert.True(await _projections.SkipAsync(Name, 1));

        await _projections.UntilAsync(Name, status => status.Failure?.Position == 3);
        Assert.False(await _projections.SkipAsync(Name, 1));
        Assert.Equal(Link.Of("good"), await Chain.ReadAsync(_projections.ReadModel(Name)));
        ProjectionFailure parked = await _projections.ParkedAsync(Name).SingleAsync();
        Assert.EndsWith("x ---> FormatException: The cause.", parked.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SeveralTags_GiveEachEventOnce_InOrder()
    {
        var random = new Random(7);
        string[][] choices = [["a"], ["a"], ["b"], ["a", "b"], ["other"]];
        var events = Texts(1, 3020).Select(text => (Text: text, Tags: choices[random.Next(choices.Length)])).ToArray();
        await _plugins.WriteAsync("a", 1, events[..3000].Select(object (e) => Plugins.Tag(e.Text, e.Tags)));
        _projections.Start(new Chain(Name) { JournalPluginId = Journal, Tags = ["b", "quiet", "a"] });

        for (int i = 3000; i < events.Length; i++)
        {
            await _plugins.WriteAsync("a", i + 1, Plugins.Tag(events[i].Text, events[i].Tags));
            var selected = events[..(i + 1)].Where(e => e.Tags is not ["other"]).Select(e => e.Text);
            Assert.Equal(Link.Of(selected), await _projections.LinkAsync(Name));
        }
    }

    [Theory]
    [InlineData(false, 1, 1)]
    [InlineData(false, 5000, 1)]
    [InlineData(true, 1, 3)]
    public async Task ShardingsOwnEvents_AreLeftOutUnlessAsked_AndNotMissed(bool isAsked, int deleted, int handled)
    {
        await _plugins.WriteAsync("/sharding/cartShard/7", 1, Texts(0, deleted + 1));
        await _plugins.WriteAsync("/system/sharding/cartCoordinator/singleton/coordinator", 1, "allocated");
        await _plugins.WriteAsync("/system/sharding/cart/7/alice", 1, "an entity's");
        await _plugins.Streams.DeleteAsync("/sharding/cartShard/7", deleted);

        // A projection would hold an event of its own that is not swept yet.
        await Testing.Poll.UntilAsync(
            "it is swept", async () => !isAsked || (await _plugins.Streams.StatisticsAsync()).Pending == 0);

        _projections.Start(new Chain(Name) { JournalPluginId = Journal, IncludesInternalEvents = isAsked });

        Assert.Equal(handled, (await _projections.LinkAsync(Name)).Count);
        Assert.Null((await _projections.StatusAsync(Name)).MissedPosition);
    }

    [Fact]
    public async Task StartsAtEnd_GetsWhatIsWrittenBeforeItHasAnOwner()
    {
        await _plugins.WriteAsync("a", 1, "old");
        var chain = new Chain(Name) { JournalPluginId = Journal, StartsAtEnd = true };
        _projections.Start(chain, role: "elsewhere");

        await _plugins.WriteAsync("a", 2, "new");

        Assert.NotNull(await HarmonyDb.Connect(host.System).GetAsync(chain.Keys.Checkpoint));
        await using var worker = new OtherNode(_plugins);
        worker.Run(chain);
        Assert.Equal(Link.Of("new"), await _projections.LinkAsync(Name));
    }

    [Fact]
    public async Task Batch_IsOneSpan_WithoutChildren()
    {
        ConcurrentQueue<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = spans.Enqueue,
        };
        await _plugins.WriteAsync("a", 1, "one");
        ActivitySource.AddActivityListener(listener);

        _projections.Start(new Chain("traced") { JournalPluginId = Journal });
        await _projections.WaitForAsync("traced");

        Activity batch = Assert.Single(spans, span => span.DisplayName == "project traced");
        Assert.Single(spans, span => span.TraceId == batch.TraceId);
    }

    public sealed class Connected(ConnectedHost host) : ProjectionProgressTests(host), IClassFixture<ConnectedHost>;
}
