using System.Diagnostics;
using System.Globalization;
using System.Runtime;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>Persistent actors on HarmonyDB, against Akka.Persistence.Sql on PostgreSQL.</summary>
internal sealed class JournalBenchmark(Arguments arguments, string[] only, CancellationToken cancellationToken)
{
    private const string Verb = "journal";
    private const int MaxWarmUpRounds = 12;
    private const double MaxCompilingShare = 0.05;
    private const string Tag = "bench";

    private static readonly ClusterFigure[] All =
    [
        new("journal-1n-1", Verb, "events/s of one actor on one node, over PostgreSQL's", 2),
        new("journal-1n-100", Verb, "events/s of 100 actors on one node, over PostgreSQL's", 4),
        new("journal-3n-1000", Verb, "events/s of 1,000 actors on three nodes, over PostgreSQL's", 2),
        new("journal-3n-tagged", Verb, "tagged events/s of 100 actors on three nodes, over PostgreSQL's", 5),
        new("journal-recovery", Verb, "events/s of one long recovery, over PostgreSQL's", 8),
        new("journal-tag-p99-ms", Verb, "p99 from Persist to a subscriber on another node, at 100 events/s", 20,
            IsCeiling: true),
        new("journal-bytes", Verb, "bytes in the store for each tagged event", 400, IsCeiling: true),
        new("journal-scale-first-event", Verb, "time to the first event after an offset, with ten times the events", 2,
            IsCeiling: true),
        new("journal-scale-memory", Verb, "private memory, with ten times the events", 2, IsCeiling: true),
    ];

    private readonly TimeSpan _duration = TimeSpan.FromSeconds(arguments.Number("--seconds", 3, 1, 3600));
    private readonly int _rounds = arguments.Number("--rounds", 3, 1, 1_000);
    private readonly int _events = arguments.Number("--events", 100_000, 100, 100_000_000);
    private readonly int _scaleEvents = arguments.Number("--scale-events", 10_000_000, 10_000, 1_000_000_000);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        if (only.FirstOrDefault(part => !All.Any(figure => Selects(part, figure.Name))) is { } unknown)
        {
            throw new FormatException(
                $"'--only {unknown}': the figures are {string.Join(", ", All.Select(figure => figure.Name))}.");
        }

        bool hasPeer = arguments.Text("--peer", "postgres") switch
        {
            "postgres" => All.Take(5).Any(figure => Wants(figure.Name)),
            "none" => false,
            var other => throw new FormatException($"'--peer {other}': postgres or none."),
        };

        // First, while nothing else has grown the process.
        if (Wants("journal-scale-first-event", "journal-scale-memory"))
        {
            await MeasureScaleAsync();
        }

        using (PostgresServer? postgres = hasPeer ? new PostgresServer(_directory) : null)
        {
            await using JournalSystems? sql = postgres is null ? null : JournalSystems.Sql(postgres);
            if (Wants("journal-bytes", "journal-1n-1", "journal-1n-100", "journal-recovery"))
            {
                await using JournalSystems one = await JournalSystems.HarmonyAsync(1, _directory);
                await MeasureBytesAsync(one);
                await CompareAsync("journal-1n-100", one, sql, journal => RateAsync(journal, 100, null));
                await CompareAsync("journal-1n-1", one, sql, journal => RateAsync(journal, 1, null));
                await CompareAsync("journal-recovery", one, sql, RecoveryRateAsync);
            }

            if (Wants("journal-3n-1000", "journal-3n-tagged", "journal-tag-p99-ms"))
            {
                await using JournalSystems three = await JournalSystems.HarmonyAsync(3, _directory);
                await CompareAsync("journal-3n-1000", three, sql, journal => RateAsync(journal, 1000, null));
                await CompareAsync("journal-3n-tagged", three, sql, journal => RateAsync(journal, 100, Tag));
                await MeasureLatencyAsync(three);
            }
        }

        _figures.Print(Console.Out);
        ClusterFigure[] missed =
            [.. All.Where(f => Wants(f.Name) && (_figures.Find(f.Name) is { } value ? !f.IsReached(value) : check))];
        Array.ForEach(
            missed, figure => Console.WriteLine($"missed: {figure.Name} must be {figure.LimitText}: {figure.Meaning}"));
        return check && missed.Length > 0 ? 1 : 0;
    }

    // A figure's name, or its beginning up to a hyphen; "journal-" may be left out.
    private static bool Selects(string part, string figure) =>
        $"{figure}-".StartsWith($"{part}-", StringComparison.Ordinal)
        || $"{figure}-".StartsWith($"journal-{part}-", StringComparison.Ordinal);

    private static HarmonyReadJournal Queries(Akka.Actor.ActorSystem system) =>
        PersistenceQuery.Get(system).ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier);

    private bool Wants(params string[] figures) =>
        only.Length == 0 || only.Any(part => figures.Any(figure => Selects(part, figure)));

    // The JIT compiler shares the CPUs, and is busy long after the first round.
    private static async Task WarmUpAsync(JournalSystems journal, Func<JournalSystems, Task<double>> measure)
    {
        for (int round = 0; round < MaxWarmUpRounds; round++)
        {
            (TimeSpan compiled, long started) = (JitInfo.GetCompilationTime(), Stopwatch.GetTimestamp());
            await measure(journal);
            if (JitInfo.GetCompilationTime() - compiled < Stopwatch.GetElapsedTime(started) * MaxCompilingShare)
            {
                return;
            }
        }
    }

    // The order alternates.
    private async Task CompareAsync(
        string figure, JournalSystems harmony, JournalSystems? sql, Func<JournalSystems, Task<double>> measure)
    {
        if (!Wants(figure))
        {
            return;
        }

        foreach (JournalSystems journal in new[] { sql, harmony }.OfType<JournalSystems>())
        {
            await WarmUpAsync(journal, measure);
        }

        List<(double Ours, double Peer)> rates = [];
        for (int round = 1; round <= _rounds; round++)
        {
            double peer = sql is not null && round % 2 == 0 ? await measure(sql) : double.NaN;
            double ours = await measure(harmony);
            peer = sql is not null && round % 2 == 1 ? await measure(sql) : peer;
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{figure}, round {round}: {ours:N0} events/s{(sql is null ? "" : $", PostgreSQL {peer:N0}")}"));
            rates.Add((ours, peer));
        }

        _figures.Add($"{figure}-rate", Quantile.Median(rates.Select(rate => rate.Ours)), "events/s");
        if (sql is not null)
        {
            _figures.Add($"{figure}-peer-rate", Quantile.Median(rates.Select(rate => rate.Peer)), "events/s");
            _figures.Add(figure, Quantile.Median(rates.Select(rate => rate.Ours / rate.Peer)), "x");
        }
    }

    private async Task<double> RateAsync(JournalSystems journal, int actors, string? tag)
    {
        using EventWriters writers = await EventWriters.StartAsync(journal, actors, tag);
        long started = Stopwatch.GetTimestamp();
        using var stop = new CancellationTokenSource(_duration);
        long events = await writers.WriteAsync(new(long.MaxValue, Stop: stop.Token), cancellationToken);
        return events / Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    // The first call writes the events.
    private async Task<double> RecoveryRateAsync(JournalSystems journal)
    {
        long started = Stopwatch.GetTimestamp();
        using EventWriters writer = await EventWriters.StartAsync(journal, 1, name: "recovery");
        if (writer.Recovered == 0)
        {
            await writer.WriteAsync(new(_events, AtOnce: 100), cancellationToken);
            return await RecoveryRateAsync(journal);
        }

        return writer.Recovered == _events
            ? _events / Stopwatch.GetElapsedTime(started).TotalSeconds
            : throw new InvalidOperationException($"{writer.Recovered} of {_events} events were recovered.");
    }

    private async Task MeasureBytesAsync(JournalSystems journal)
    {
        if (Wants("journal-bytes"))
        {
            using EventWriters writers = await EventWriters.StartAsync(journal, 100, Tag);
            long events = await writers.WriteAsync(new(_events / 100), cancellationToken);
            _figures.Add("journal-bytes", (await journal.Database.StatusAsync(cancellationToken))
                .StoreBytesInUse / (double)events, "bytes");
        }
    }

    // In each round another node subscribes. The writer is on the node before it.
    private async Task MeasureLatencyAsync(JournalSystems journal)
    {
        List<double[]> rounds = [];
        for (int round = 0; round <= _rounds && Wants("journal-tag-p99-ms"); round++)
        {
            (string tag, int count) = ($"latency-{round}", (int)(_duration.TotalSeconds * (round == 0 ? 100 : 200)));
            Akka.Actor.ActorSystem reader = journal.Systems[(round + 1) % 3];
            using EventWriters writer = await EventWriters.StartAsync(
                new JournalSystems([journal.Systems[round % 3]], null), 1, tag);
            var received = Queries(reader).EventsByTag(tag)
                .Select(e => Stopwatch.GetElapsedTime(BitConverter.ToInt64((byte[])e.Event)).TotalMilliseconds)
                .Take(count)
                .RunWith(Sink.Seq<double>(), reader.Materializer());
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
            for (int i = 0; i < count && await timer.WaitForNextTickAsync(cancellationToken); i++)
            {
                await writer.WriteAsync(new(1), cancellationToken);
            }

            rounds.Add([.. await received.WaitAsync(TimeSpan.FromMinutes(1), cancellationToken)]);
        }

        if (rounds is [_, .. var counted])
        {
            _figures.Add("journal-tag-p50-ms", Quantile.Median(counted.Select(Quantile.Median)), "ms");
            _figures.Add(
                "journal-tag-p99-ms", Quantile.Median(counted.Select(round => Quantile.Of(round, 0.99))), "ms");
        }
    }

    private async Task MeasureScaleAsync()
    {
        const int Actors = 100;
        await using JournalSystems journal = await JournalSystems.HarmonyAsync(1, _directory);
        using EventWriters writers = await EventWriters.StartAsync(journal, Actors, Tag);
        (HarmonyReadJournal queries, Random random) = (Queries(journal.Systems[0]), new Random(1));
        List<(double FirstEvent, double Memory)> sizes = [];
        foreach ((string size, int tenths) in new[] { ("small", 1), ("large", 9) })
        {
            long events = await writers.WriteAsync(
                new(_scaleEvents / 10 / Actors * tenths, AtOnce: 100), cancellationToken);
            double memory = ProcessTimes.PrivateBytes(Environment.ProcessId) / (double)(1 << 20);

            // The first half is a warm-up.
            double[] times = new double[1000];
            for (int i = 0; i < times.Length; i++)
            {
                (long after, long started) = (random.NextInt64(events), Stopwatch.GetTimestamp());
                EventEnvelope first = await (i % 2 == 0 ? queries.EventsByTag(
                    Tag, new Sequence(after)) : queries.AllEvents(new Sequence(after)))
                    .RunWith(Sink.First<EventEnvelope>(), journal.Systems[0].Materializer());
                times[i] = ((Sequence)first.Offset).Value == after + 1
                    ? Stopwatch.GetElapsedTime(started).TotalMilliseconds
                    : throw new InvalidOperationException(
                        $"The first event after offset {after} was not the next one.");
            }

            sizes.Add((Quantile.Median(times.Skip(times.Length / 2)), memory));
            _figures.Add($"journal-scale-{size}-events", events, "events");
            _figures.Add($"journal-scale-{size}-first-event-ms", sizes[^1].FirstEvent, "ms");
            _figures.Add($"journal-scale-{size}-memory-mib", memory, "MiB");
            Console.WriteLine($"journal-scale: {events} events written");
        }

        _figures.Add("journal-scale-first-event", sizes[1].FirstEvent / sizes[0].FirstEvent, "x");
        _figures.Add("journal-scale-memory", sizes[1].Memory / sizes[0].Memory, "x");
    }
}
