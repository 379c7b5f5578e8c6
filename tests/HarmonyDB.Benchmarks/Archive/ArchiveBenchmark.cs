using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Archive;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Archive;

/// <summary>What the archive costs and loses, and its restore against PostgreSQL's.</summary>
internal sealed class ArchiveBenchmark(
    Arguments arguments, string[] only, Network network, CancellationToken cancellationToken)
{
    public const string Verb = "archive";

    private const string Loss = "archive-loss-s";
    private const string WriteRate = "archive-write-rate";
    private const string Memory = "archive-memory-mib";
    private const string Restore = "archive-restore";
    private const int EventsPerStream = 500;
    private const double Mebibyte = 1 << 20;

    private static readonly TimeSpan Interval = new ArchiveOptions().UploadInterval;
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(20);
    private static readonly ClusterFigure[] Targets =
    [
        new(Loss, Verb, "seconds of acknowledged writes lost with all volumes", 10, IsCeiling: true),
        new(WriteRate, Verb, "events/s with the archive, over those without", 0.9),
        new(Memory, Verb, "extra private memory, also at ten times the store", 64, IsCeiling: true),
        new(Restore, Verb, "events/s of a restore, over PostgreSQL's", 1),
    ];

    private readonly int _streams = arguments.Number("--events", 5_000_000, 5_000, 100_000_000) / EventsPerStream;
    private readonly int _inBase = EventsPerStream * (100 - arguments.Number("--log-percent", 20, 0, 100)) / 100;
    private readonly int _actors = arguments.Number("--in-flight", 1000, 3, 100_000);
    private readonly TimeSpan _round = TimeSpan.FromSeconds(arguments.Number("--seconds", 5, 1, 3600));
    private readonly RateComparison _comparison = new(arguments, "events/s", defaultRounds: 5, defaultWarmUp: 30);
    private readonly string _directory = Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath()));
    private readonly Figures _figures = new();

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        ClusterFigure.CheckSelection(only, Targets);
        await (Wants(Memory) || Wants(Restore) ? MeasureOneNodeAsync() : Task.CompletedTask);
        await (Wants(Loss) ? MeasureLossAsync() : Task.CompletedTask);
        await (Wants(WriteRate) ? MeasureWriteRateAsync() : Task.CompletedTask);
        return ClusterFigure.Report(_figures, check, Targets);
    }

    private bool Wants(string figure) => only.Length == 0 || only.Any(part => ClusterFigure.Selects(part, figure));

    private void Add(string figure, double value, string unit)
    {
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{figure}: {value:N2} {unit}"));
        _figures.Add(figure, value, unit);
    }

    private async Task<double> WriteAsync(LoadHost[] hosts, TimeSpan time) =>
        (await Task.WhenAll(hosts.Select(host => host($"json-rate {_actors / 3} {(long)time.TotalMilliseconds}"))))
            .Sum(rate => rate[0]);

    private async Task MeasureWriteRateAsync()
    {
        using var archived = new ArchivedCluster(_directory, network, cancellationToken);
        using var plain = new JournalCluster(_directory, network, cancellationToken);
        await Task.WhenAll(archived.StartAsync(3), plain.StartAsync(3));
        await archived.FlushAsync();
        LoadHost[] ours = archived.Cluster.Hosts;
        await _comparison.RunAsync(_figures, WriteRate, RoundAsync, ours, [("", plain.Hosts)]);

        // Uploads trail the writes. A round must do its share of them, and leave none to the other side's round.
        async Task<double> RoundAsync(LoadHost[] hosts, int round)
        {
            await WriteAsync(hosts, Interval);
            double rate = await WriteAsync(hosts, _round);
            await (hosts == ours ? archived.FlushAsync() : Task.CompletedTask);
            return rate;
        }
    }

    private async Task MeasureLossAsync()
    {
        using var archived = new ArchivedCluster(_directory, network, cancellationToken);
        await archived.StartAsync(3);
        await archived.FlushAsync();
        Task load = WriteAsync(archived.Cluster.Hosts, 100 * Interval);

        // The worst moment is just before an upload, so wait for a pause almost as long as the one before.
        (var clock, TimeSpan last, TimeSpan pause) = (Stopwatch.StartNew(), TimeSpan.Zero, Interval);
        while (clock.Elapsed < 6 * Interval && (clock.Elapsed < 2.5 * Interval || last < 0.95 * pause))
        {
            await Task.Delay(SampleInterval, cancellationToken);
            TimeSpan silence = archived.Silence;
            (pause, last) = (silence < last && last > Interval / 5 ? last : pause, silence);
        }

        ProcessTimes.Signal("KILL", archived.Cluster.Nodes.Select(node => node.Id));
        long killed = TimeProvider.System.GetUtcNow().UtcTicks;
        await archived.RestoreAsync();
        await load.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Add(Loss, (killed - (await archived.Cluster.Hosts[0]("last-event-ticks"))[0]) / TimeSpan.TicksPerSecond, "s");
    }

    private async Task MeasureOneNodeAsync()
    {
        using PostgresArchive? peer = Wants(Restore) ? new(_directory, cancellationToken) : null;
        using var large = new ArchivedCluster(_directory, network, cancellationToken);
        double extra = await FillAsync(large, _streams, "large");
        if (Wants(Memory))
        {
            using var small = new ArchivedCluster(_directory, network, cancellationToken);
            Add(Memory, Math.Max(extra, await FillAsync(small, _streams / 10, "small")), "MiB");
        }

        if (peer is not null)
        {
            peer.Fill(_streams, _inBase, EventsPerStream);
            await MeasureRestoreAsync(large, peer);
        }
    }

    // Leaves an archive of all events. Returns the extra MiB that it took, if that figure is wanted.
    private async Task<double> FillAsync(ArchivedCluster archived, int streams, string size)
    {
        JournalCluster cluster = archived.Cluster;
        await cluster.StartAsync(1);
        await cluster.Hosts[0]($"orders {streams} 1 {_inBase} 100");
        await cluster.StopAsync();

        double plain = 0;
        if (Wants(Memory))
        {
            (string data, string copy) = (cluster.DirectoryOf(0), Path.Combine(cluster.Root, "copy"));
            SystemCommand.Run("cp", "-a", data, copy);
            await cluster.StartAsync(1);
            plain = await PeakAsync(AppendAsync(), $"archive-memory-{size}-without-mib");
            Directory.Delete(data, recursive: true);
            Directory.Move(copy, data);
            SystemCommand.Run("sync", "-f", data);
        }

        await archived.StartAsync(1);
        return await PeakAsync(AppendDuringUploadAsync(), $"archive-memory-{size}-with-mib") - plain;

        Task AppendAsync() => cluster.Hosts[0]($"orders {streams} {_inBase + 1} {EventsPerStream} 1");

        async Task AppendDuringUploadAsync()
        {
            await archived.BaseBegunAsync();
            await AppendAsync();
            await archived.FlushAsync();
        }

        async Task<double> PeakAsync(Task work, string figure)
        {
            double peak = 0;
            do
            {
                peak = Math.Max(peak, ProcessTimes.PrivateBytes(cluster.Nodes[0].Id) / Mebibyte);
            }
            while (await Task.WhenAny(work, Task.Delay(SampleInterval, cancellationToken)) != work);

            await work;
            cluster.Kill();
            Add(figure, peak, "MiB");
            return peak;
        }
    }

    private async Task MeasureRestoreAsync(ArchivedCluster archived, PostgresArchive peer)
    {
        Add("archive-size-mib", archived.Bytes / Mebibyte, "MiB");
        Add("archive-peer-size-mib", peer.Bytes / Mebibyte, "MiB");
        (long expected, double[] rates) = ((long)_streams * EventsPerStream, new double[2]);
        foreach (int side in new[] { 0, 1, 1, 0 })
        {
            SystemCommand.Run("sync", "-f", _directory);
            (double seconds, long events) = side == 0
                ? (await archived.RestoreAsync(), (long)(await archived.Cluster.Hosts[0]("events"))[0])
                : await peer.RestoreAsync();
            archived.Cluster.Kill();
            Console.WriteLine($"{(side == 0 ? "HarmonyDB" : "PostgreSQL")} restored {events} events in {seconds:F1} s");
            rates[side] += events == expected
                ? events / seconds / 2
                : throw new InvalidOperationException($"{events} of {expected} events were restored.");
        }

        Add("archive-restore-rate", rates[0], "events/s");
        Add("archive-restore-peer-rate", rates[1], "events/s");
        Add(Restore, rates[0] / rates[1], "x");
    }
}
