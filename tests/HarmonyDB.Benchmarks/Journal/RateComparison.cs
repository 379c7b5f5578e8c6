using System.Globalization;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>Measures a rate on the hosts of one database, in a round.</summary>
internal delegate Task<double> RateLoad(LoadHost[] hosts, int round);

/// <summary>Warms up HarmonyDB and its peers, and compares their rates in interleaved rounds.</summary>
internal sealed class RateComparison(Arguments arguments, string unit, int defaultRounds = 9, int defaultWarmUp = 75)
{
    public TimeSpan MaxWarmUp { get; } = TimeSpan.FromSeconds(arguments.Number("--warm-up", defaultWarmUp, 1, 3600));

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
        Side[] sides = SidesOf(figure, ours, peers);
        foreach (Side side in sides)
        {
            await WarmUpAsync(side.Name, load, side.Hosts);
        }

        await CompareAsync(figures, load, sides, Rounds);
    }

    /// <summary>Adds a ratio for each of several ways to use HarmonyDB, over one peer if that has hosts.</summary>
    public async Task RunEachAsync(
        Figures figures, RateLoad load, (string Figure, LoadHost[] Hosts)[] ours, (string Name, LoadHost[]? Hosts) peer)
    {
        Side[] own = [.. ours.Select(way => new Side(way.Figure, way.Figure, way.Hosts))];
        if (own is [])
        {
            return;
        }

        Side[] sides = peer.Hosts is null ? own : [.. own, new("", peer.Name, peer.Hosts)];
        foreach (Side side in sides)
        {
            await WarmUpAsync(side.Name, load, side.Hosts);
        }

        await MeasureAsync(figures, load, sides, Rounds);
        foreach (Side side in peer.Hosts is null ? [] : own)
        {
            figures.Add(side.Figure, side.Over(sides[^1]), "x");
        }
    }

    /// <summary>The same as <see cref="RunAsync"/> in one round, without a warm-up.</summary>
    public Task RunColdAsync(Figures figures, string figure, RateLoad load, LoadHost[] ours, LoadHost[]? peer) =>
        CompareAsync(figures, load, SidesOf(figure, ours, [("", peer)]), rounds: 1);

    /// <summary>Runs a load until its code is compiled.</summary>
    public Task WarmUpAsync(string name, RateLoad load, LoadHost[] hosts) =>
        WarmUp.RunAsync(name, hosts, MaxWarmUp, round => load(hosts, round));

    private static Side[] SidesOf(string figure, LoadHost[] ours, (string Suffix, LoadHost[]? Hosts)[] peers) =>
    [
        new(figure, figure, ours),
        .. peers.Where(peer => peer.Hosts is not null)
            .Select(peer => new Side(figure + peer.Suffix, $"{figure}{peer.Suffix}-peer", peer.Hosts!)),
    ];

    private async Task CompareAsync(Figures figures, RateLoad load, Side[] sides, int rounds)
    {
        await MeasureAsync(figures, load, sides, rounds);
        foreach (Side peer in sides[1..])
        {
            figures.Add(peer.Figure, sides[0].Over(peer), "x");
        }
    }

    private async Task MeasureAsync(Figures figures, RateLoad load, Side[] sides, int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            foreach (Side side in round % 2 == 0 ? sides : sides.Reverse())
            {
                side.Jit +=
                    await JitTime.DuringAsync(side.Hosts, async () => side.Rates.Add(await load(side.Hosts, round)));
            }

            Console.WriteLine($"{sides[0].Name}, round {round + 1}, {unit} of HarmonyDB and the peers: "
                + string.Join("  ", sides.Select(side => side.Rates[^1].ToString("N0", CultureInfo.InvariantCulture))));
        }

        foreach (Side side in sides)
        {
            figures.Add($"{side.Name}-rate", Quantile.Median(side.Rates), unit);
            figures.Add($"{side.Name}-jit", side.Jit.Percent, "%");
        }
    }

    private sealed record Side(string Figure, string Name, LoadHost[] Hosts)
    {
        public List<double> Rates { get; } = [];

        public JitTime Jit { get; set; }

        public double Over(Side peer) => Quantile.Median(Rates.Zip(peer.Rates, (own, other) => own / other));
    }
}
