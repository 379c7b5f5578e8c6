using System.Text.Json;
using Akka.Actor;
using Akka.Remote.Hosting;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Benchmarks.Links;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Bursts;

/// <summary>What a load did to its callers, and to a small write beside them.</summary>
internal sealed record BurstResult(double BystanderP99, int BystandersFailed, double RecoverySeconds)
{
    public double? Peak { get; init; }

    public double? Offered { get; init; }

    public double? Goodput { get; init; }

    public long Failed { get; init; }

    public long Unknown { get; init; }
}

/// <summary>
/// A process of the benchmark <c>overload</c>: an application that embeds a node, one on PostgreSQL, or a client of
/// etcd's API. It runs the load that each line of its input names.
/// </summary>
internal sealed class BurstNode(Arguments arguments, ActorSystem? system, IHarmonyDb? database)
{
    public const string Verb = "overload-node";

    private const int SmallKeys = 100_000;
    private const int Actors = 1_000;
    private const int SmallCallers = 1_000;
    private const int LargeCallers = 8;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    private readonly TimeSpan _duration = TimeSpan.FromSeconds(arguments.Number("--seconds", 5, 1, 3600));
    private readonly byte[] _small = RandomBytes(arguments.Number("--value-bytes", 256, 0, 8 << 10));
    private readonly byte[] _large = RandomBytes(1_000_000);

    private IActorRef Writer => field ??= system!.ActorOf(Ledger.PropsOf("bystander"));

    public static async Task<int> RunAsync(Arguments arguments)
    {
        string target = arguments.Text("--of", "");
        BurstNode node = target == "" ? await EmbedAsync(arguments)
            : target.StartsWith("http", StringComparison.Ordinal)
                ? new(arguments, null, new HarmonyDbClient(new EtcdClientOptions { Endpoints = [target] }))
                : new(arguments, SqlJournal.StartSystem(target, "TagTable"), null);
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            Console.WriteLine($"@{JsonSerializer.Serialize(await node.RespondAsync(line))}");
        }

        return 0;
    }

    private static async Task<BurstNode> EmbedAsync(Arguments arguments)
    {
        int[] ports = [.. arguments.Text("--ports", "").Split(',').Select(int.Parse)];
        IHost host = await ApplicationHost.StartAsync(
            "bursts",
            "akka { loglevel = OFF, stdout-loglevel = OFF }",
            akka => akka
                .WithRemoting("127.0.0.1", ports[arguments.Number("--member", 0, 0, 3)])
                .WithHarmonyDb(db =>
                {
                    db.DataDirectory = arguments.Text("--dir", "");
                    db.Hocon = arguments.Text("--hocon", "");
                    db.Members = [.. ports.Take(3).Select(port => $"127.0.0.1:{port}")];
                })
                .WithHarmonyPersistence()
                .WithHarmonyCollections());
        return new BurstNode(arguments, host.GetSystem(), host.Services.GetRequiredService<IHarmonyDb>());
    }

    private static byte[] RandomBytes(int count)
    {
        byte[] bytes = new byte[count];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    private async Task<object> RespondAsync(string command) => command switch
    {
        "term" => database is null ? 0 : (await StatusAsync()).Header.RaftTerm,
        "leads" => await StatusAsync() is var status && status.Leader == status.Header.MemberId,
        "warm-up" => await WarmUpAsync(),
        "small" => await FloodAsync(SmallWrites(), SmallCallers),
        "large" => await FloodAsync(
            Arrivals.Of(n => database!.PutAsync(BitConverter.GetBytes(n % 100), _large)), LargeCallers),
        "persist" => await FloodAsync(await StartActorsAsync(_small, false), SmallCallers),
        "snapshots" => await FloodAsync(await StartActorsAsync(_large, true), LargeCallers),
        "expiry" => await ExpireAsync(),
        _ => throw new FormatException($"'{command}' is no load."),
    };

    // The read waits for a leader.
    private async Task<NodeStatus> StatusAsync()
    {
        await database!.WithTimeout(StartTimeout).GetAsync("bystander"u8.ToArray());
        return await database.StatusAsync();
    }

    private StartCall SmallWrites()
    {
        var rows = new HarmonyCollections(database!).Open(new DictionaryDefinition<long, byte[]>("rows"));
        return Arrivals.Of(n => system is null
            ? database!.PutAsync(BitConverter.GetBytes(n % SmallKeys), _small)
            : rows.SetAsync(n % SmallKeys, _small).AsTask());
    }

    private async Task<StartCall> StartActorsAsync(byte[] data, bool savesSnapshots)
    {
        IActorRef[] actors =
        [
            .. Enumerable.Range(0, Actors)
                .Select(_ => system!.ActorOf(Props.Create<BurstActor>($"{Guid.NewGuid():N}", data, savesSnapshots))),
        ];
        await Task.WhenAll(actors.Select(actor => actor.Ask("ready")));
        return (number, ended) => actors[number % Actors].Tell(ended);
    }

    private Task WriteSmallAsync() =>
        database?.PutAsync("bystander"u8.ToArray(), _small) ?? (Task)Writer.Ask<long>(Ledger.Command.Persist);

    private async Task<double> PeakAsync(StartCall start, int callers) =>
        (await Arrivals.ClosedAsync(start, callers, _duration / 2)).Goodput;

    // Few callers, so that the JIT compiler gets its share of the CPUs.
    private async Task<bool> WarmUpAsync()
    {
        var duration = TimeSpan.FromSeconds(arguments.Number("--warm-up", 60, 0, 3600));
        StartCall?[] loads =
            [database is null ? null : SmallWrites(), system is null ? null : await StartActorsAsync(_small, false)];
        await Task.WhenAll(loads.OfType<StartCall>().Select(start => Arrivals.ClosedAsync(start, 1, duration)));
        return true;
    }

    private async Task<BurstResult> FloodAsync(StartCall start, int callers)
    {
        await WriteSmallAsync();
        double before = await PeakAsync(start, callers);
        Task<Arrivals> flood = Arrivals.OpenAsync(start, arguments.Number("--times", 5, 2, 100) * before, _duration);
        BurstResult result = await ObserveAsync(flood);
        double after = await PeakAsync(start, callers);
        Arrivals calls = await flood;
        return result with
        {
            Peak = Math.Max(before, after),
            Offered = calls.Offered,
            Goodput = calls.Goodput,
            Failed = calls.Failed,
            Unknown = calls.Unknown,
        };
    }

    private async Task<BurstResult> ExpireAsync()
    {
        int entries = arguments.Number("--keys", 1_000_000, 1_000, 100_000_000);
        await using ServiceProvider services =
            new ServiceCollection().AddSingleton(database!).AddHarmonyDbCache().BuildServiceProvider();
        IDistributedCache cache = services.GetRequiredService<IDistributedCache>();
        DistributedCacheEntryOptions lifetime = new();
        StartCall set = Arrivals.Of(n => cache.SetAsync($"{n}", _small, lifetime));

        // All end at one time, which a trial's rate puts after the last write.
        double rate = await PeakAsync(set, SmallCallers);
        DateTimeOffset end = DateTimeOffset.UtcNow.AddSeconds(2 + (1.5 * entries / rate));
        lifetime = new() { AbsoluteExpiration = end };
        Arrivals calls = await Arrivals.ClosedAsync(set, SmallCallers, TimeSpan.MaxValue, entries);
        await Task.Delay(TimeSpan.FromTicks(Math.Max(0, (end - DateTimeOffset.UtcNow).Ticks)));
        return await ObserveAsync(UntilExpiredAsync()) with { Failed = calls.Failed, Unknown = calls.Unknown };

        async Task UntilExpiredAsync()
        {
            do
            {
                await Task.Delay(500);
            }
            while ((await database!.WithTimeout(StartTimeout).LeasesAsync()).Ids.Count > 0);
        }
    }

    private async Task<BurstResult> ObserveAsync(Task work)
    {
        var bystander = new Bystander(WriteSmallAsync);
        (double p99, int failed) = await bystander.BesideAsync(work);
        return new BurstResult(p99, failed, await bystander.RecoveryAsync());
    }
}
