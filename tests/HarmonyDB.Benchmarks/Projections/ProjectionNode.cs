using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Projections;

/// <summary>A process of the benchmark <c>projections</c>: an application with default settings.</summary>
internal sealed class ProjectionNode(ActorSystem system)
{
    public const string Verb = "projection-node";
    public const int Accounts = 10_000;

    private static readonly DictionaryDefinition<long, Deposited> ByOffset = new("by-offset");
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly IHarmonyDb _database = HarmonyDb.Connect(system).WithTimeout(Timeout);
    private readonly HarmonyProjections _projections = new(system);
    private PacedDeposits? _deposits;

    /// <summary>Obeys its input until that ends.</summary>
    public static async Task<int> RunAsync(int member, int[] ports, string directory, string hocon)
    {
        using IHost host =
            await StartHostAsync(member, [.. ports.Select(port => $"127.0.0.1:{port}")], directory, hocon);
        var node = new ProjectionNode(host.GetSystem());
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            Console.WriteLine($"@{await node.ObeyAsync(line.Split(' '))}");
        }

        await host.StopAsync();
        return 0;
    }

    /// <summary>Starts the application at one of the members' addresses.</summary>
    public static Task<IHost> StartHostAsync(int member, string[] members, string directory, string hocon)
    {
        var own = new Uri($"tcp://{members[member]}");
        return ApplicationHost.StartAsync("bench", "akka { loglevel = OFF, stdout-loglevel = OFF }", akka => akka
            .WithCustomSerializer("deposits", [typeof(Deposited)], system => new DepositSerializer(system))
            .WithRemoting(own.Host, own.Port)
            .WithHarmonyDb(db =>
            {
                db.DataDirectory = directory;
                db.Hocon = $"server.insecure = on\n{hocon}";
                db.Members = [.. members];
            })
            .WithHarmonyPersistence());
    }

    private static int Number(string text) => int.Parse(text, provider: null);

    private async Task<object?> ObeyAsync(string[] command) => command switch
    {
        ["index"] => await IndexAsync(),
        ["fill", var events] => await FillAsync(Number(events)),
        ["start", var name, var from] => Start(name, startsAtEnd: from == "end"),
        ["copy", var name, var into] => await CopyAsync(name, enqueues: into == "queue"),
        ["wait", var name] => await WaitAsync(name),
        ["pause", var name] => await _projections.SetPausedAsync(name, true),
        ["count", var name] => await _projections.ReadModel(name).Open(Balances.ByAccount).ScanAsync()
            .Select(entry => entry.Value.Count).SumAsync(),
        ["takeover", var name, var owner] => await TakeOverAsync(name, owner),
        ["latency", var name, var seconds, var rate] => await LatencyAsync(name, Number(seconds), Number(rate)),
        [JitTime.Command] => Environment.ProcessId,
        _ => throw new FormatException($"'{string.Join(' ', command)}' is no command."),
    };

    private async Task<ulong> IndexAsync()
    {
        await _database.Streams().StatisticsAsync();
        return (await _database.StatusAsync()).CommitIndex;
    }

    private bool Start(string name, bool startsAtEnd)
    {
        _projections.Start(new Balances(name) { StartsAtEnd = startsAtEnd });
        return true;
    }

    // Copies each event into a queue or a dictionary. Responds with the events a second.
    private async Task<double> CopyAsync(string name, bool enqueues)
    {
        long events = (await _database.Streams().StatisticsAsync()).Events;
        QueueDefinition<Deposited>? queue = enqueues ? new(name) : null;
        long started = Stopwatch.GetTimestamp();
        _projections.Start(new Copies(name, queue));
        await _projections.WaitAsync(name);
        double rate = events / Stopwatch.GetElapsedTime(started).TotalSeconds;
        await _projections.SetPausedAsync(name, true);
        long copies = queue is null
            ? await _projections.ReadModel(name).Open(ByOffset).CountAsync()
            : await new HarmonyCollections(_database).Open(queue).CountAsync();
        return copies == events ? rate : throw new InvalidOperationException($"{events} events gave {copies} copies.");
    }

    // Responds with the owner.
    private async Task<string?> WaitAsync(string name)
    {
        await _projections.WaitAsync(name);
        return (await _projections.StatusAsync(name)).Owner;
    }

    // Copies one persisted event until the journal has so many. The accounts take turns.
    private async Task<long> FillAsync(int events)
    {
        IEventStreams streams = _database.Streams();
        if ((await streams.StatisticsAsync()).Position == 0)
        {
            await PersistAsync("account-0");
        }

        StoredEvent first = (await streams.ReadAsync(new() { Limit = 1 }).FirstAsync())[0];
        long position = (await streams.StatisticsAsync()).Position;
        while (position < events)
        {
            StoredEvent[] page =
            [
                .. Enumerable.Range((int)position, (int)Math.Min(Accounts, events - position)).Select(n => first with
                {
                    Stream = $"account-{n % Accounts}",
                    Position = n + 1,
                    SequenceNumber = (n / Accounts) + 1,
                }),
            ];
            position = (await streams.ImportAsync(new EventImport(position, page))).Position;
        }

        return position;
    }

    private Task<long> PersistAsync(string id) => system.ActorOf(Props.Create(() => new Account(id)))
        .Ask<long>(new Deposited(1, Stopwatch.GetTimestamp()), Timeout);

    // Returns when another node owns the projection, and has handled a new event.
    private async Task<string?> TakeOverAsync(string name, string owner)
    {
        while ((await WaitForStatusAsync(name) ?? owner) == owner)
        {
            await Task.Delay(10);
        }

        await PersistAsync($"probe-{Guid.NewGuid():N}");
        return await WaitAsync(name);
    }

    private async Task<string?> WaitForStatusAsync(string name) =>
        (await new ProjectionCatalog(_database).StatusAsync(name, 1)).Owner;

    private async Task<string> LatencyAsync(string name, int seconds, int perSecond)
    {
        _deposits ??= await PacedDeposits.StartAsync(system, name);
        return string.Join(' ', await _deposits.MeasureAsync(seconds * perSecond, perSecond));
    }

    private sealed class Copies(string name, QueueDefinition<Deposited>? queue) : ReadModelProjection(name)
    {
        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            var copy = (Deposited)envelope.Event;
            if (queue is null)
            {
                await model.Open(ByOffset).SetAsync(((Sequence)envelope.Offset).Value, copy, null, cancellationToken);
            }
            else
            {
                await model.Open(queue).EnqueueAsync(copy, cancellationToken: cancellationToken);
            }
        }
    }
}
