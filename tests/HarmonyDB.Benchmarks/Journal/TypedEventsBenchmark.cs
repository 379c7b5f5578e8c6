using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Cost;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>Events of ten members with the default serializer, against SQL and against another build.</summary>
internal sealed class TypedEventsBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "typed";

    private static readonly ClusterFigure[] All =
    [
        new("typed-100", Verb, "events/s of 100 actors, over replicated PostgreSQL's", 3),
        new("typed-100-build", Verb, "the same over the other build's", 1.1),
        new("typed-recovery-build", Verb, "events/s of one long recovery, over the other build's", 2),
        new("typed-catchup-build", Verb, "events/s of a projection's catch-up, over the other build's", 1.5),
        new("typed-compress-100", Verb, "events/s of 100 actors, with compression over without", 0.95),
        new("typed-compress-recovery", Verb, "the same for one long recovery", 0.95),
        new("typed-compress-large-100", Verb, "events/s of 100 actors with events of 1 KB, likewise", 0.95),
        new("typed-compress-large-recovery", Verb, "the same for one long recovery", 0.95),
    ];

    private readonly int _milliseconds = 1000 * arguments.Number("--seconds", 3, 1, 3600);
    private readonly int _events = arguments.Number("--events", 100_000, 100, 100_000_000);
    private readonly string _other = arguments.Text("--against", "");
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly RateComparison _comparison = new(arguments, "events/s", defaultWarmUp: 180);
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, All);
        if (only is [] || only.Any(part => !part.Contains("compress", StringComparison.Ordinal)))
        {
            await CompareWithPeersAsync();
        }

        if (only.Any(part => part.Contains("compress", StringComparison.Ordinal)))
        {
            await CompareCompressionAsync();
        }

        return ClusterFigure.Report(_figures, check, All);
    }

    private async Task CompareWithPeersAsync()
    {
        using var builds = new TemporaryFolder();
        Build? other = _other is "" ? null : Build.Stage([_other, Build.This.Name], builds.FullPath)[0];
        await using SqlJournal? sql = SqlJournal.IsWanted(arguments) ? new(_directory, network, standbys: 2) : null;
        using var own = new JournalCluster(_directory, network, cancellationToken);
        using JournalCluster? earlier =
            other is null ? null : new(_directory, network, cancellationToken) { Program = other.Program };
        await own.StartAsync(3);
        await (earlier?.StartAsync(3) ?? Task.CompletedTask);
        (string, LoadHost[]? Hosts)[] peers = [("-build", earlier?.Hosts), ("", sql?.Hosts)];
        foreach (LoadHost host in peers.SelectMany(peer => peer.Hosts ?? []).Concat(own.Hosts))
        {
            await host($"shape {EventShape.Typed}");
        }

        // First, while the journals have the same events.
        await CompareAsync(
            "typed-catchup", async (hosts, _) => (await hosts[0]($"catch-up {_events}"))[0], own, peers[..1]);
        await CompareAsync("typed-recovery", RecoverAsync, own, peers);
        await CompareAsync("typed-100", PersistAsync, own, peers);
    }

    private async Task CompareCompressionAsync()
    {
        const string Setting = "\nakka.persistence.journal.harmony.compress";
        using var on = new JournalCluster(_directory, network, cancellationToken);
        using var off = new JournalCluster(_directory, network, cancellationToken);
        await on.StartAsync(3, hocon: $"{Setting} = on");
        await off.StartAsync(3, hocon: $"{Setting} = off");
        (string Figure, string Shape)[] sizes =
            [("typed-compress", EventShape.Typed), ("typed-compress-large", EventShape.LargeTyped)];
        foreach ((string figure, string shape) in sizes)
        {
            await Task.WhenAll(on.Hosts.Concat(off.Hosts).Select(host => host($"shape {shape}")));
            await CompareAsync($"{figure}-recovery", RecoverAsync, on, [("", off.Hosts)]);
            await CompareAsync($"{figure}-100", PersistAsync, on, [("", off.Hosts)]);
        }
    }

    private async Task<double> RecoverAsync(LoadHost[] hosts, int round) => (await hosts[0]($"recover {_events}"))[0];

    private Task<double> PersistAsync(LoadHost[] hosts, int round) =>
        RateComparison.SpreadAsync(hosts, round, share => $"rate {share(100)} {_milliseconds}");

    private Task CompareAsync(string figure, RateLoad load, JournalCluster own, (string, LoadHost[]?)[] peers) =>
        only is [] || only.Any(part => ClusterFigure.Selects(part, $"{figure}-build"))
            ? _comparison.RunAsync(_figures, figure, load, own.Hosts, peers)
            : Task.CompletedTask;
}
