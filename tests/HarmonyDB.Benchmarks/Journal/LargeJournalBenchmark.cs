using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>One node with a million streams, and then with a store that is ten times its memory.</summary>
internal sealed class LargeJournalBenchmark(Arguments arguments, Network network, CancellationToken cancellationToken)
    : IDisposable
{
    public const string Verb = "journal-large";

    private const int InFlight = 1000;
    private const int ColdRequests = 300;
    private const int HotPercent = 90;
    private const int EventsPerFill = 16;

    private static readonly TimeSpan CheckpointWait = TimeSpan.FromSeconds(12);
    private static readonly ClusterFigure[] Targets =
    [
        new("journal-write-bytes", Verb, "store bytes written for an append", 1200, IsCeiling: true),
        new("journal-cold-read-kb", Verb, "KB read for an append to a cold stream", 32, IsCeiling: true),
        new("journal-beyond-memory", Verb, "events/s with a tenth of the store in memory, over all of it", 0.5),
        new("snapshot-peak-disk", Verb, "a new member's peak of disk space, over the snapshot", 1.1, IsCeiling: true),
    ];

    private readonly int _streams = arguments.Number("--streams", 1_000_000, 1_000, 100_000_000);
    private readonly long _storeBytes = (long)arguments.Number("--mib", 8 << 10, 1, 1 << 20) << 20;

    // Several merges of the deferred index, which cause most of the reads and writes.
    private readonly int _appends = arguments.Number("--events", 400_000, 1_000, 100_000_000);
    private readonly JournalCluster _cluster =
        new(Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath())), network, cancellationToken);
    private readonly Figures _figures = new();

    private LineProcess Node => _cluster.Nodes[0];

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        await _cluster.StartAsync(1);
        await Node.AskAsync($"extend {_streams} 1");
        await AppendAsync(hotPercent: 0);
        await MeasureWritesAsync("journal-write-bytes", hotPercent: 0);

        double bytes;
        while ((bytes = (await Node.MeasureAsync("status"))[0]) < _storeBytes)
        {
            double missing = (_storeBytes - bytes) / _streams / StreamLoads.EventBytes;
            await Node.AskAsync($"extend {_streams} {(int)Math.Clamp(missing, 1, EventsPerFill)}");
            Console.WriteLine($"the store had {(long)bytes >> 20} of {_storeBytes >> 20} MiB, and has grown");
        }

        Add("journal-large-store-gb", bytes / 1e9, "GB");
        await MeasureColdStartAsync();
        await MeasureBeyondMemoryAsync(await WarmRateAsync(), (long)bytes);
        await MeasureNewMemberAsync();

        _figures.Print(Console.Out);
        ClusterFigure[] missed = [.. Targets.Where(f => _figures.Find(f.Name) is not { } value || !f.IsReached(value))];
        Array.ForEach(missed, f => Console.WriteLine($"missed: {f.Name} must be {f.LimitText}: {f.Meaning}"));
        return check && missed.Length > 0 ? 1 : 0;
    }

    public void Dispose() => _cluster.Dispose();

    // Files can go while du lists them, which it reports as a failure.
    private static long DiskBytes(string directory)
    {
        SystemCommand.TryRun("sh", ["-c", "du -sB1 \"$0\" 2>/dev/null", directory], out string output);
        return long.TryParse(output.Split('\t')[0], out long bytes) ? bytes : 0;
    }

    private void Add(string figure, double value, string unit)
    {
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{figure}: {value:N2} {unit}"));
        _figures.Add(figure, value, unit);
    }

    // A counter of the node's I/O, from proc(5).
    private long Counter(string name) => long.Parse(
        File.ReadLines($"/proc/{Node.Id}/io").First(line => line.StartsWith(name, StringComparison.Ordinal))
            .Split(' ')[1],
        CultureInfo.InvariantCulture);

    private async Task<double> AppendAsync(int hotPercent) =>
        (await Node.MeasureAsync($"append {_streams} {hotPercent} {InFlight} {_appends}"))[0];

    private async Task<double> WarmRateAsync()
    {
        await AppendAsync(HotPercent);
        return await AppendAsync(HotPercent);
    }

    // All that the node writes, less the events' data in the log. The log's own overhead counts against the store.
    private async Task MeasureWritesAsync(string figure, int hotPercent)
    {
        long before = Counter("wchar");
        await AppendAsync(hotPercent);
        Add(figure, ((Counter("wchar") - before) / (double)_appends) - StreamLoads.EventBytes, "bytes");
    }

    // Kills the node, drops its files from the page cache, and returns the seconds until it serves again.
    private async Task<double> RestartColdAsync(MemoryLimit? limit = null)
    {
        _cluster.Kill();
        foreach (string file in Directory.EnumerateFiles(_cluster.Root, "*", SearchOption.AllDirectories))
        {
            SystemCommand.Run("dd", $"of={file}", "oflag=nocache", "conv=notrunc,fdatasync", "count=0", "status=none");
        }

        long started = Stopwatch.GetTimestamp();
        await _cluster.StartAsync(1, limit);
        return Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    private async Task MeasureColdStartAsync()
    {
        Add("journal-large-restart-s", await RestartColdAsync(), "s");

        // The log's replay has read pages. After a checkpoint the next start has nothing to replay.
        await Task.Delay(CheckpointWait, cancellationToken);
        await RestartColdAsync();
        long before = Counter("read_bytes");
        await Node.AskAsync($"append {_streams} 0 1 {ColdRequests}");
        Add("journal-cold-read-kb", (Counter("read_bytes") - before) / 1000.0 / ColdRequests, "KB");

        double[] read = await Node.MeasureAsync($"read {_streams} {ColdRequests}");
        Add("journal-large-cold-recovery-ms", read[0], "ms");
        Add("journal-large-cold-recovery-events", read[1], "events");
    }

    private async Task MeasureBeyondMemoryAsync(double unlimitedRate, long storeBytes)
    {
        Add("journal-large-rate", unlimitedRate, "events/s");
        await MeasureWritesAsync("journal-large-write-bytes", HotPercent);

        // The runtime alone needs a few hundred MiB.
        using MemoryLimit? limit = storeBytes < 4L << 30 ? null : MemoryLimit.TryCreate(storeBytes / 10);
        try
        {
            if (limit is null)
            {
                Console.WriteLine("skipped: journal-beyond-memory needs 4,096 MiB, and the right to create a cgroup");
            }
            else
            {
                await RestartColdAsync(limit);
                Add("journal-beyond-memory", await WarmRateAsync() / unlimitedRate, "x");
            }

            (string path, long started) = (Path.Combine(_cluster.Root, "backup"), Stopwatch.GetTimestamp());
            Add("journal-large-backup-gb", (await Node.MeasureAsync($"backup {path}"))[0] / 1e9, "GB");
            Add("journal-large-backup-s", Stopwatch.GetElapsedTime(started).TotalSeconds, "s");
            File.Delete(path);

            // The backup has filled the node's memory with pages that it does not need.
            Add("journal-large-after-backup", await AppendAsync(HotPercent) / unlimitedRate, "x");
            Add("journal-large-later", await AppendAsync(HotPercent) / unlimitedRate, "x");
        }
        finally
        {
            _cluster.Kill();
        }
    }

    private async Task MeasureNewMemberAsync()
    {
        await _cluster.StartAsync(1);
        (double applied, long started) = ((await Node.MeasureAsync("status"))[1], Stopwatch.GetTimestamp());
        LineProcess member = await _cluster.JoinAsync();
        long peak = 0;
        for (bool isDone = false; !isDone;)
        {
            await Task.Delay(200, cancellationToken);
            peak = Math.Max(peak, DiskBytes(_cluster.DirectoryOf(1)));
            isDone = (await member.MeasureAsync("status"))[1] >= applied;
        }

        Add("journal-large-new-member-s", Stopwatch.GetElapsedTime(started).TotalSeconds, "s");
        Add("snapshot-peak-disk", peak / (_figures.Find("journal-large-backup-gb")!.Value * 1e9), "x");
    }
}
