using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>The loads of persistent actors in one ActorSystem, on whatever journal it has.</summary>
internal sealed class ActorLoads(ActorSystem system)
{
    private const int StartedAtOnce = 200;

    private IActorRef[] _residents = [];
    private HarmonyProjections? _projections;
    private string _shape = "200";

    /// <summary>Runs the load that a line names, and returns its figures.</summary>
    public async Task<double[]> RunAsync(string line) => line.Split(' ') switch
    {
        ["rate", var actors, var ms, .. var tag] =>
            [await RateAsync((int)Number(actors), Number(ms), tag.FirstOrDefault())],
        ["json-rate", var actors, var ms] => [await RateAsync((int)Number(actors), Number(ms), null, isJson: true)],
        ["random", var actors, var inFlight, var ms] =>
            [await RandomRateAsync((int)Number(actors), (int)Number(inFlight), Number(ms))],
        ["longest", var ms] => [await LongestMillisecondsAsync(Number(ms))],
        ["shape", var shape] => [EventShape.Of(_shape = shape).MeanBytes],
        [JitTime.Command] => [Environment.ProcessId],
        ["recover", var events] => [await RecoveryRateAsync(Number(events))],
        ["catch-up", var events] => [await CatchUpRateAsync(Number(events))],
        ["fill", var actors, var each, var atOnce, var tag] =>
            [await FillAsync((int)Number(actors), new(Number(each), (int)Number(atOnce)), tag)],
        ["pace", var events, var tag] => [await PaceAsync(Number(events), tag)],
        ["subscribe", var events, var tag] => await SubscribeAsync(Number(events), tag),
        ["first-event", var events, var tag] => [await FirstEventMillisecondsAsync(Number(events), tag)],
        _ => throw new FormatException($"'{line}' is no load."),
    };

    private static long Number(string text) => long.Parse(text, provider: null);

    private static Task<long> AskAsync(IActorRef actor, object message) =>
        actor.Ask<long>(message, TimeSpan.FromMinutes(30));

    // With an expression, Akka.NET would compile the arguments again for each actor.
    private Props Writer(string id, string? tag) => Props.Create<EventWriter>(id, tag, EventShape.Of(_shape));

    private static void Stop(IActorRef[] actors) => Array.ForEach(actors, actor => actor.Tell(PoisonPill.Instance));

    private HarmonyReadJournal Queries =>
        PersistenceQuery.Get(system).ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier);

    /// <summary>New writers that have recovered. Their ids begin with the name, or else a random one.</summary>
    public async Task<IActorRef[]> StartAsync(int count, string? tag = null, string? name = null)
    {
        name ??= Guid.NewGuid().ToString("N")[..8];
        var actors = new IActorRef[count];
        await Parallel.ForAsync(
            0, count, new ParallelOptions { MaxDegreeOfParallelism = StartedAtOnce }, async (i, _) =>
            {
                actors[i] = system.ActorOf(Writer($"{name}-{i}", tag));
                await AskAsync(actors[i], new EventWriter.GetRecovered());
            });
        return actors;
    }

    private async Task<double> FillAsync(int count, EventWriter.Write each, string? tag)
    {
        IActorRef[] actors = await StartAsync(count, tag);
        long[] events = await Task.WhenAll(actors.Select(actor => AskAsync(actor, each)));
        Stop(actors);
        return events.Sum();
    }

    // Each actor writes one event after the other.
    private async Task<double> RateAsync(int count, long milliseconds, string? tag, bool isJson = false)
    {
        IActorRef[] actors = await StartAsync(count, tag);
        long started = Stopwatch.GetTimestamp();
        using var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(milliseconds));
        var write = new EventWriter.Write(long.MaxValue, IsJson: isJson, Stop: stop.Token);
        long[] events = await Task.WhenAll(actors.Select(actor => AskAsync(actor, write)));
        double rate = events.Sum() / Stopwatch.GetElapsedTime(started).TotalSeconds;
        Stop(actors);
        return rate;
    }

    private async Task<double> LongestMillisecondsAsync(long milliseconds)
    {
        IActorRef[] writer = await StartAsync(1);
        double longest = 0;
        for (var clock = Stopwatch.StartNew(); clock.ElapsedMilliseconds < milliseconds;)
        {
            TimeSpan started = clock.Elapsed;
            await AskAsync(writer[0], new EventWriter.Write(1));
            longest = Math.Max(longest, (clock.Elapsed - started).TotalMilliseconds);
        }

        Stop(writer);
        return longest;
    }

    // The actors stay alive between rounds. Each write goes to a random one.
    private async Task<double> RandomRateAsync(int count, int inFlight, long milliseconds)
    {
        _residents = _residents.Length == count ? _residents : await StartAsync(count);
        var clock = Stopwatch.StartNew();
        long[] events = await Task.WhenAll(Enumerable.Range(0, inFlight).Select(async _ =>
        {
            long written = 0;
            for (; clock.ElapsedMilliseconds < milliseconds; written++)
            {
                await _residents[Random.Shared.Next(count)].Ask<long>(new EventWriter.Write(1));
            }

            return written;
        }));
        return events.Sum() / clock.Elapsed.TotalSeconds;
    }

    // The first call writes the events.
    private async Task<double> RecoveryRateAsync(long events)
    {
        long started = Stopwatch.GetTimestamp();
        IActorRef actor = system.ActorOf(Writer($"recovery-{_shape}", null));
        long recovered = await AskAsync(actor, new EventWriter.GetRecovered());
        double rate = recovered / Stopwatch.GetElapsedTime(started).TotalSeconds;
        await AskAsync(actor, new EventWriter.Write(events - recovered, AtOnce: 100));
        await actor.GracefulStop(TimeSpan.FromMinutes(1));
        return recovered == events ? rate
            : recovered == 0 ? await RecoveryRateAsync(events)
            : throw new InvalidOperationException($"{recovered} of {events} events were recovered.");
    }

    // The first call writes the events. Each call then runs a new projection over them.
    private async Task<double> CatchUpRateAsync(long events)
    {
        if (_projections is null)
        {
            await FillAsync(100, new(events / 100, AtOnce: 100), null);
            _projections = new HarmonyProjections(system);
        }

        string name = $"revenues-{Guid.NewGuid():N}";
        long started = Stopwatch.GetTimestamp();
        _projections.Start(new Revenues(name));
        await _projections.WaitAsync(name);
        double seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        await _projections.SetPausedAsync(name, true);
        long orders = await _projections.ReadModel(name).Open(Revenues.ByCustomer).ScanAsync()
            .Select(entry => entry.Value.Orders).SumAsync();
        return orders == events / 100 * 100
            ? orders / seconds
            : throw new InvalidOperationException($"The read model has {orders} of {events} orders.");
    }

    // 100 events a second.
    private async Task<double> PaceAsync(long events, string tag)
    {
        IActorRef[] writer = await StartAsync(1, tag);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        for (long i = 0; i < events && await timer.WaitForNextTickAsync(); i++)
        {
            await AskAsync(writer[0], new EventWriter.Write(1));
        }

        Stop(writer);
        return events;
    }

    // The milliseconds since each event was persisted. The processes of one machine share the monotonic clock.
    private async Task<double[]> SubscribeAsync(long events, string tag) =>
    [
        .. await Queries.EventsByTag(tag)
            .Select(e => Stopwatch.GetElapsedTime(BitConverter.ToInt64((byte[])e.Event)).TotalMilliseconds)
            .Take(events)
            .RunWith(Sink.Seq<double>(), system.Materializer()),
    ];

    // The median time to the first event after a random offset. The first half of the queries is a warm-up.
    private async Task<double> FirstEventMillisecondsAsync(long events, string tag)
    {
        var random = new Random(1);
        double[] times = new double[1000];
        for (int i = 0; i < times.Length; i++)
        {
            (var after, long started) = (new Sequence(random.NextInt64(events)), Stopwatch.GetTimestamp());
            EventEnvelope first = await (i % 2 == 0 ? Queries.EventsByTag(tag, after) : Queries.AllEvents(after))
                .RunWith(Sink.First<EventEnvelope>(), system.Materializer());
            times[i] = ((Sequence)first.Offset).Value == after.Value + 1
                ? Stopwatch.GetElapsedTime(started).TotalMilliseconds
                : throw new InvalidOperationException($"The first event after {after} was not the next one.");
        }

        return Quantile.Median(times.Skip(times.Length / 2));
    }
}
