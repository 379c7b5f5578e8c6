using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Actors whose rule counts in one entry share commits.</summary>
[Collection(nameof(SharedNodes))]
public sealed class SharedRuleTests(SharedNodes nodes)
{
    private const string Hot = "hot";

    [Fact]
    public async Task SharedCommit_RejectsAndFencesOnlyThoseConcerned_AndTheOthersWriteOn()
    {
        var patient = new CollectionOptions { TurnPatience = TimeSpan.FromMinutes(1) };
        var shop = new Shop(Plugins.Add(nodes.Local), new(HarmonyDb.Connect(nodes.Local), patient));
        HarmonyDictionary<string, int> counts = shop.Collections.Open(shop.Counts);
        shop.AddRule().Before = (_, _) => counts.AddOrUpdateAsync(Hot, 1, (_, n) => n + 1).AsTask();
        var actors = Enumerable.Range(0, 8).Select(i => shop.Plugins.Start($"user-{i}")).ToArray();
        await Task.WhenAll(actors.Select((actor, i) => actor.PersistAsync($"@first{i}")));
        await shop.TransactAsync((events, _) => events.AppendAsync("user-3", "fence").AsTask());

        Task[] writes = await QueueAsync(
            shop, [.. actors.Select((actor, i) => (Func<Task>)(() => actor.PersistAsync($"@{i % 7}")))]);

        Exception?[] results = await Task.WhenAll(writes.Select(write => Record.ExceptionAsync(() => write)));
        Assert.IsType<WriterConflictException>(results[3]);
        Assert.IsType<TakenException>(Assert.Single(new[] { results[0], results[7] }.OfType<Exception>()));
        Assert.Equal(2, results.Count(e => e is not null));
        await Task.WhenAll(actors.Where((_, i) => i != 3).Select(actor => actor.PersistAsync("next")));
        Assert.Equal(8 + 1 + 6 + 7, (await counts.TryGetAsync(Hot)).Value);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task EventThatSkipsTheRule_IsRefused_AlsoBesideOneThatHasPassedIt(bool skipsFirst)
    {
        var patient = new CollectionOptions { TurnPatience = TimeSpan.FromMinutes(1) };
        var shop = new Shop(Plugins.Add(nodes.Local), new(HarmonyDb.Connect(nodes.Local), patient));
        HarmonyDictionary<string, int> counts = shop.Collections.Open(shop.Counts);
        shop.AddRule().Before = (_, _) => counts.AddOrUpdateAsync(Hot, 1, (_, n) => n + 1).AsTask();
        var actor = shop.Plugins.Start("user-0");
        await actor.PersistAsync("@first");
        Task Pass() => actor.PersistAsync("@second");
        Task Skip() => shop.Collections.TransactAsync(async scope =>
        {
            await counts.AddOrUpdateAsync(Hot, 1, (_, n) => n + 1);
            await scope.Streams(shop.JournalName).AppendAsync("user-without-rule", default);
        });

        Task[] writes = await QueueAsync(shop, skipsFirst ? [Skip, Pass] : [Pass, Skip]);

        await Assert.ThrowsAsync<JournalRuleException>(() => writes[skipsFirst ? 0 : 1]);
        await writes[skipsFirst ? 1 : 0];
        Assert.Equal(2, (await counts.TryGetAsync(Hot)).Value);
    }

    // An update of the entry blocks its queue until the calls have joined it, in their order.
    private static async Task<Task[]> QueueAsync(Shop shop, Func<Task>[] calls)
    {
        var keys = new CollectionKeys(CollectionKeys.Root, shop.Counts.Name);
        var line = Line.Of(keys.Entry(KeyEncoding.Encode(Hot)), keys.Lines);
        TransactionRunner runner = shop.Collections.Runner;
        var gate = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<bool> hold = runner.UpdateAsync(line, _ => new ValueTask<bool>(gate.Task), default).AsTask();
        List<Task> started = [];
        foreach (Func<Task> call in calls)
        {
            started.Add(call());
            await Poll.UntilAsync("the call is queued", () => runner.CountWriters(line) == started.Count + 1);
        }

        gate.SetResult(true);
        await hold;
        return [.. started];
    }
}
