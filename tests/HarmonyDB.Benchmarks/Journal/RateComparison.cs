using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>Measures a rate on the hosts of one database, in a round.</summary>
internal delegate Task<double> RateLoad(LoadHost[] hosts, int round);

/// <summary>Warms up HarmonyDB and its peers, and compares their rates in interleaved rounds.</summary>
internal sealed class RateComparison(Arguments arguments, string unit, int defaultRounds = 9, int defaultWarmUp = 75)
{
    // A warm-up ends when the JIT compilers, which share the CPUs, are busy for less than this share of a round.
    private const double MaxCompilingShare = 0.05;

    private readonly TimeSpan _maxWarmUp = TimeSpan.FromSeconds(arguments.Number("--warm-up", defaultWarmUp, 1, 3600));

    public int Rounds { get; } = arguments.Number("--rounds", defaultRounds, 1, 1_000);

    /// <summary>Spreads a load over the hosts, beginning with another one in each round, and adds the rates.</summary>
    public static async Task<double> SpreadAsync(LoadHost[] hosts, int round, Func<Func<int, int>, string> line)
    {
        double[][] rates = await Task.WhenAll(hosts.Select((_, i) =>
            hosts[(i + round) % hosts.Length](line(total => (total + hosts.Length - 1 - i) / hosts.Length))));
        return rates.Sum(rate => rate[0]);
    }

    /// <summary>Adds a ratio for each peer that has hosts. Its name ends in the peer's suffix.</summary>
    public async Task RunAsync(
        Figures figures, string figure, RateLoad load, LoadHost[] ours, (string Suffix, LoadHost[]? Hosts)[] peers)
    {
        peers = [.. peers.Where(peer => peer.Hosts is not null)];
        LoadHost[][] sides = [ours, .. peers.Select(peer => peer.Hosts!)];
        foreach (LoadHost[] hosts in sides)
        {
            await WarmUpAsync(load, hosts);
        }

        double[][] rounds = new double[Rounds][];
        for (int round = 0; round < Rounds; round++)
        {
            double[] rates = rounds[round] = new double[sides.Length];
            for (int turn = 0; turn < sides.Length; turn++)
            {
                int i = round % 2 == 0 ? turn : sides.Length - 1 - turn;
                rates[i] = await load(sides[i], round);
            }

            Console.WriteLine($"{figure}, round {round + 1}, {unit} of HarmonyDB and the peers: "
                + string.Join("  ", rates.Select(rate => rate.ToString("N0", CultureInfo.InvariantCulture))));
        }

        figures.Add($"{figure}-rate", Quantile.Median(rounds.Select(rates => rates[0])), unit);
        for (int i = 1; i < sides.Length; i++)
        {
            string name = figure + peers[i - 1].Suffix;
            figures.Add($"{name}-peer-rate", Quantile.Median(rounds.Select(rates => rates[i])), unit);
            figures.Add(name, Quantile.Median(rounds.Select(rates => rates[0] / rates[i])), "x");
        }
    }

    /// <summary>Runs a load until its code is compiled. A load may move, so each host needs a quiet round.</summary>
    public async Task WarmUpAsync(RateLoad load, LoadHost[] hosts)
    {
        var clock = Stopwatch.StartNew();
        for (int round = 0, quiet = 0; quiet < hosts.Length && clock.Elapsed < _maxWarmUp; round++)
        {
            (double before, TimeSpan started) = (await CompilingSecondsAsync(), clock.Elapsed);
            await load(hosts, round);
            double seconds = (clock.Elapsed - started).TotalSeconds;
            quiet += await CompilingSecondsAsync() - before < seconds * MaxCompilingShare ? 1 : 0;
        }

        async Task<double> CompilingSecondsAsync() =>
            (await Task.WhenAll(hosts.Select(host => host("compiling")))).Sum(seconds => seconds[0]);
    }
}
