using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Projections;

/// <summary>The event. <paramref name="Sent"/> is a timestamp of <see cref="Stopwatch"/>.</summary>
public sealed record Deposited(long Amount, long Sent);

/// <summary>The document of one account.</summary>
public sealed record Balance(long Total, long Count, long Sent);

/// <summary>A process of the benchmark <c>projections</c>: an application with default settings.</summary>
internal sealed class ProjectionNode(ActorSystem system)
{
    public const string Verb = "projection-node";
    public const int Accounts = 10_000;
    private const int EventsPerSecond = 1000;

    private static readonly DictionaryDefinition<string, Balance> ByAccount = new("by-account");
    private static readonly DictionaryDefinition<long, Deposited> ByOffset = new("by-offset");
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly IHarmonyDb _database = HarmonyDb.Connect(system).WithTimeout(Timeout);
    private readonly HarmonyProjections _projections = new(system);

    /// <summary>Obeys its input until that ends.</summary>
    public static async Task<int> RunAsync(int member, int[] ports, string directory, string hocon)
    {
        const string Silent = "akka { loglevel = OFF, stdout-loglevel = OFF }";
        using IHost host = await ApplicationHost.StartAsync("bench", Silent, akka => akka
            .WithCustomSerializer("deposits", [typeof(Deposited)], system => new DepositSerializer(system))
            .WithRemoting("127.0.0.1", ports[member])
            .WithHarmonyDb(db =>
            {
                db.DataDirectory = directory;
                db.Hocon = hocon;
                db.Members = [.. ports.Select(port => $"127.0.0.1:{port}")];
            })
            .WithHarmonyPersistence());
        var node = new ProjectionNode(host.GetSystem());
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            Console.WriteLine($"@{await node.ObeyAsync(line.Split(' '))}");
        }

        await host.StopAsync();
        return 0;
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
        ["count", var name] => await _projections.ReadModel(name).Open(ByAccount).ScanAsync()
            .Select(entry => entry.Value.Count).SumAsync(),
        ["takeover", var name, var owner] => await TakeOverAsync(name, owner),
        ["latency", var name, var seconds] => await LatencyAsync(name, Number(seconds) * EventsPerSecond),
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

    // From the message to a persistent actor until this node has applied the document's change. Returns each time.
    private async Task<string> LatencyAsync(string name, int events)
    {
        string run = Guid.NewGuid().ToString("N")[..8];
        IActorRef[] actors =
            [.. Enumerable.Range(0, EventsPerSecond).Select(i => system.ActorOf(Props.Create<Account>($"{run}-{i}")))];
        await Task.WhenAll(actors.Select(actor => actor.Ask<long>(new Deposited(0, 0), Timeout)));
        await _projections.WaitAsync(name);
        byte[] prefix = Encoding.UTF8.GetBytes($"/harmony/projections/data/{name}/1/{ByAccount.Name}/e/");
        var watch = new WatchRequest(prefix, RangeEnd.OfPrefix(prefix))
        {
            StartRevision = (await _database.StatusAsync()).Header.Revision + 1,
        };
        Task<double[]> seen = _database.WatchAsync(watch)
            .SelectMany(response => response.Events)
            .Select(change => Stopwatch.GetElapsedTime(ByAccount.Codec.Decode(change.KeyValue.Value.Span).Sent))
            .Select(latency => latency.TotalMilliseconds)
            .Take(events)
            .ToArrayAsync().AsTask();
        await Task.Factory.StartNew(Send, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        double[] latencies = await seen.WaitAsync(Timeout);
        Array.ForEach(actors, system.Stop);
        return string.Join(' ', latencies);

        void Send()
        {
            long started = Stopwatch.GetTimestamp();
            for (int sent = 0; sent < events; sent++)
            {
                while (Stopwatch.GetElapsedTime(started).TotalSeconds * EventsPerSecond < sent)
                {
                    Thread.Sleep(1);
                }

                actors[sent % actors.Length].Tell(new Deposited(1, Stopwatch.GetTimestamp()));
            }
        }
    }

    // The manual advises a serializer of one's own. This one uses System.Text.Json, as Marten does.
    private sealed class DepositSerializer(ExtendedActorSystem system) : Serializer(system)
    {
        public override int Identifier => 1000;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes((Deposited)obj);

        public override object FromBinary(byte[] bytes, Type type) => JsonSerializer.Deserialize<Deposited>(bytes)!;
    }

    private sealed class Balances(string name) : ReadModelProjection(name)
    {
        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            var deposited = (Deposited)envelope.Event;
            HarmonyDictionary<string, Balance> balances = model.Open(ByAccount);
            (bool found, Balance old) = await balances.TryGetAsync(envelope.PersistenceId, cancellationToken);
            var balance =
                new Balance((found ? old.Total : 0) + deposited.Amount, found ? old.Count + 1 : 1, deposited.Sent);
            await balances.SetAsync(envelope.PersistenceId, balance, null, cancellationToken);
        }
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

    private sealed class Account(string id) : UntypedPersistentActor
    {
        public override string PersistenceId => id;

        protected override void OnRecover(object message)
        {
        }

        protected override void OnCommand(object message) => Persist(message, _ =>
        {
            if (!Sender.IsNobody())
            {
                Sender.Tell(LastSequenceNr);
            }
        });
    }
}
