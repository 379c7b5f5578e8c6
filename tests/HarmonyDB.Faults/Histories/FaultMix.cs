using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// One fault after the other, of all kinds, with work and now and then a longer calm between them, for a given time.
/// </summary>
/// <param name="injector">Does them.</param>
/// <param name="calls">To see that the cluster works again.</param>
/// <param name="writers">How many calls can be on their way at once.</param>
/// <param name="random">Decides what comes when.</param>
internal sealed class FaultMix(FaultInjector injector, CallHistory calls, int writers, Random random)
{
    private const int LongCalmEach = 5;
    private static readonly TimeSpan ShortCalm = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongCalm = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProgressTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // What is dealt before it is shuffled again: each kind comes in proportion.
    private static readonly FaultKind[] Deck =
    [
        FaultKind.Kill, FaultKind.Kill, FaultKind.Kill, FaultKind.Pause, FaultKind.Pause, FaultKind.Pause,
        FaultKind.Partition, FaultKind.Partition,
        FaultKind.Partition, FaultKind.LeaderMove, FaultKind.LeaderMove, FaultKind.Replacement,
    ];

    private readonly Queue<FaultKind> _dealt = new();

    /// <summary>When nothing was done, and the leader stayed.</summary>
    public List<(long Begin, long End)> Calm { get; } = [];

    /// <summary>How often each was done.</summary>
    public Dictionary<FaultKind, int> Counts { get; } = Enum.GetValues<FaultKind>().ToDictionary(k => k, _ => 0);

    /// <summary>How long it took after each fault until all followed one leader and writes went through.</summary>
    public Durations Recoveries { get; } = new();

    /// <summary>What was done, line by line.</summary>
    public List<string> Log { get; } = [];

    /// <summary>Injects faults for a given time.</summary>
    /// <param name="duration">How long.</param>
    /// <param name="mayCut">Whether the network can be cut.</param>
    /// <param name="replacements">How many members can be replaced.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task RunAsync(TimeSpan duration, bool mayCut, int replacements, CancellationToken cancellationToken)
    {
        var began = Stopwatch.StartNew();
        while (began.Elapsed < duration)
        {
            var kind = Next();
            if ((kind == FaultKind.Partition && !mayCut)
                || (kind == FaultKind.Replacement && Counts[kind] == replacements))
            {
                continue;
            }

            var what = await injector.InjectAsync(kind, cancellationToken);
            Counts[kind]++;
            var recovering = Stopwatch.StartNew();
            var term = await WorksAgainAsync(cancellationToken);
            Recoveries.Add(recovering.Elapsed);
            Log.Add(string.Create(
                CultureInfo.InvariantCulture,
                $"{began.Elapsed.TotalSeconds,5:F0} s: {what}; at work again after "
                    + $"{recovering.Elapsed.TotalSeconds:F1} s, {calls.AnsweredWrites} writes answered"));
            Console.WriteLine($"  {Log[^1]}");
            var calm = Stopwatch.GetTimestamp();
            await Task.Delay(
                Log.Count % LongCalmEach == 0 ? LongCalm : ShortCalm * random.NextDouble(), cancellationToken);
            var end = Stopwatch.GetTimestamp();
            if (await injector.AgreedTermAsync(cancellationToken) == term)
            {
                Calm.Add((calm, end));
            }
        }
    }

    /// <summary>
    /// Waits until all follow one leader and more writes were acknowledged than can have been in flight.
    /// </summary>
    /// <returns>The term of the leader.</returns>
    public async Task<ulong> WorksAgainAsync(CancellationToken cancellationToken)
    {
        var enough = calls.AnsweredWrites + writers + 1;
        var waited = Stopwatch.StartNew();
        while (calls.AnsweredWrites < enough)
        {
            if (waited.Elapsed > ProgressTimeout)
            {
                throw new TimeoutException($"No write was answered for {ProgressTimeout.TotalSeconds:F0} s.");
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        return await injector.AgreedTermAsync(cancellationToken);
    }

    private FaultKind Next()
    {
        if (_dealt.Count == 0)
        {
            // First one of each: also a short run on a slow machine comes to all of them.
            FaultKind[] deck = Counts.Values.All(c => c == 0) ? [.. Deck.Distinct()] : [.. Deck];
            random.Shuffle(deck);
            foreach (var kind in deck)
            {
                _dealt.Enqueue(kind);
            }
        }

        return _dealt.Dequeue();
    }
}
