using HarmonyDB.Testing;
using static HarmonyDB.Collections.Tests.SharedCluster;

namespace HarmonyDB.Collections.Tests;

/// <summary>A transaction gets its turn beside a rival in another process that writes during each attempt.</summary>
[Collection(nameof(SharedCluster))]
public sealed class StarvationTests(SharedCluster shared)
{
    private static readonly CollectionOptions Patient =
        new() { TurnPatience = TimeSpan.FromMinutes(1), TransactionTimeout = TimeSpan.FromMinutes(3) };

    private readonly DictionaryDefinition<int, int> _numbers = new(NewName());
    private readonly CounterDefinition _counter = new(NewName());
    private readonly string _stream = NewName();

    [Theory]
    [InlineData("blind append")]
    [InlineData("blind set")]
    [InlineData("counter")]
    [InlineData("fiftieth entry")]
    [InlineData("entry that it only reads")]
    [InlineData("scan")]
    public async Task Transaction_GetsItsTurn(string kind)
    {
        var victim = new HarmonyCollections(shared.Database, Patient);
        var rival = new HarmonyCollections(shared.Cluster.Members[1].Database, Patient);
        await victim.Open(_numbers).SetAsync(49, 0);
        await victim.Open(_counter).AddAsync();
        Task last = Task.CompletedTask;
        int attempts = 0, rivalRuns = 0;

        await victim.TransactAsync(async scope =>
        {
            Assert.InRange(++attempts, 1, 8);
            await RunVictimAsync(kind, scope);
            await Concurrently(() => Task.FromResult(
                last = rival.TransactAsync(other => RunRivalAsync(kind, other, ++rivalRuns))));
            await Poll.UntilAsync(
                "the rival has won or waits", async () => last.IsCompleted || await CountTurnsAsync() == 2);
        });

        await last;
        Assert.True(kind != "blind append" || rivalRuns == attempts, "An append that read nothing has run again.");
        await Poll.UntilAsync("no ticket is left", async () => await CountTurnsAsync() == 0);
    }

    [Fact]
    public async Task TurnThatIsKeptForTheNextCall_EndsWhenNoneComes()
    {
        HarmonyDictionary<int, int>[] processes =
        [
            .. shared.Cluster.Members.Select(member => new HarmonyCollections(member.Database, Patient).Open(_numbers)),
        ];

        for (int round = 0; round < 20; round++)
        {
            Task updates = Task.WhenAll(processes.Select(async (numbers, index) =>
            {
                for (int i = 0; i < 5 + index; i++)
                {
                    await numbers.AddOrUpdateAsync(0, 1, (_, old) => old + 1);
                }
            }));
            await Poll.UntilAsync("no ticket is left", async () => updates.IsCompleted && await CountTurnsAsync() == 0);
            await updates;
        }

        Assert.Equal(20 * (5 + 6 + 7), (await processes[0].TryGetAsync(0)).Value);
    }

    private async Task RunVictimAsync(string kind, ICollectionScope scope)
    {
        HarmonyDictionary<int, int> numbers = scope.Open(_numbers);
        switch (kind)
        {
            case "blind append":
                await scope.Streams().ReadAsync(_stream);
                await scope.Streams().AppendAsync(_stream, default);
                break;
            case "counter":
                await scope.Open(_counter).AddAsync(await scope.Open(_counter).GetAsync());
                break;
            case "entry that it only reads":
                await numbers.SetAsync(-1, (await numbers.TryGetAsync(49)).Value);
                break;
            case "scan":
                await numbers.SetAsync(-1, await numbers.ScanAsync().CountAsync());
                break;
            default:
                foreach (int key in kind == "blind set" ? [49] : Enumerable.Range(0, 50))
                {
                    await numbers.AddOrUpdateAsync(key, 1, (_, old) => old + 1);
                }

                break;
        }
    }

    private Task RunRivalAsync(string kind, ICollectionScope scope, int run) => kind switch
    {
        "blind append" => scope.Streams().AppendAsync(_stream, default).AsTask(),
        "counter" => scope.Open(_counter).AddAsync().AsTask(),
        "blind set" => scope.Open(_numbers).SetAsync(49, run).AsTask(),
        "scan" => scope.Open(_numbers).SetAsync(100 + run, 0).AsTask(),
        _ => scope.Open(_numbers).AddOrUpdateAsync(49, 1, (_, old) => old + 1).AsTask(),
    };

    private async Task<int> CountTurnsAsync()
    {
        IReadOnlyList<KeyValue>[] tickets = await Task.WhenAll(
            ((string[])[_numbers.Name, _counter.Name, "harmony.streams"]).Select(name => shared.KeysAsync(name, "w/")));
        return tickets.SelectMany(some => some).DistinctBy(ticket => ticket.CreateRevision).Count();
    }
}
