using System.Diagnostics;
using HarmonyDB.Archive;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Archive;

/// <summary>A cluster and its archive: a directory on the same disk, encrypted, with default intervals.</summary>
internal sealed class ArchivedCluster(string parent, Network network, CancellationToken cancellationToken) : IDisposable
{
    private readonly string _key = ArchiveOptions.NewKey();

    public JournalCluster Cluster { get; } = new(parent, network, cancellationToken);

    public long Bytes => new DirectoryInfo(Url).EnumerateFiles("*", SearchOption.AllDirectories).Sum(f => f.Length);

    /// <summary>The time since the last chunk of the log arrived.</summary>
    public TimeSpan Silence =>
        TimeProvider.System.GetUtcNow() - Directory.GetLastWriteTimeUtc(Path.Combine(Url, ObjectNames.Chunks(1)));

    private string Url => Path.Combine(Cluster.Root, "archive");

    /// <summary>Starts the nodes with the archive.</summary>
    public Task StartAsync(int nodes)
    {
        Directory.CreateDirectory(Url);
        return Cluster.StartAsync(
            nodes, hocon: $$"""harmony.archive { url = {{HoconPath.Quote(Url)}}, keys = ["{{_key}}"] }""");
    }

    /// <summary>Waits until the upload of the first base has begun, so that later writes are not in it.</summary>
    public async Task BaseBegunAsync()
    {
        for (var waited = Stopwatch.StartNew(); !Directory.Exists(Path.Combine(Url, ObjectNames.Parts(1)));)
        {
            await (waited.Elapsed.TotalMinutes < 1
                ? Task.Delay(20, cancellationToken)
                : throw new TimeoutException("No upload of a base began within a minute."));
        }
    }

    /// <summary>Waits until all writes so far can be restored.</summary>
    public Task FlushAsync() => Cluster.Nodes[0].AskAsync("mark");

    /// <summary>Kills the nodes, deletes their data, and restores one node.</summary>
    /// <returns>The seconds from the start of the restore until the node serves.</returns>
    public async Task<double> RestoreAsync()
    {
        Cluster.Kill();
        Array.ForEach(Directory.GetDirectories(Cluster.Root, "n?"), data => Directory.Delete(data, recursive: true));
        long started = Stopwatch.GetTimestamp();
        await new HarmonyArchive(new() { Url = Url, Keys = [_key] }).RestoreAsync(
            Cluster.DirectoryOf(0), new() { Name = "n0", RaftAddress = Cluster.AddressOf(0) }, cancellationToken);
        await Cluster.StartAsync(1);
        return Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    public void Dispose() => Cluster.Dispose();
}
