using System.Text;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Node;
using HarmonyDB.Replication;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Archive;

/// <summary>An archive in memory, and clusters that use it.</summary>
internal sealed class ArchiveScenario : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private int _written;

    public string Key { get; } = ArchiveOptions.NewKey();

    public MemoryBucket Bucket { get; } = new();

    public HarmonyArchive Archive => Open(Bucket);

    public static Readiness HealthOf(TestNode node) => ((HarmonyDb)node.Database).Readiness;

    public static NodeArchive ArchiveOf(TestNode node) => ((HarmonyDb)node.Database).Archive!;

    public static Task<ArchiveException> Refused(Task request) => Assert.ThrowsAsync<ArchiveException>(() => request);

    public static void SetClock(TestNode node, TimeSpan ahead) =>
        ((HarmonyDb)node.Database).Settings.All.Archive!.WallClock = () => TimeProvider.System.GetUtcNow() + ahead;

    public static Task HealthyAsync(TestCluster cluster) => Poll.UntilAsync(
        "all members are healthy",
        () => cluster.Members.All(node => HealthOf(node).IfReadable.Level == HealthLevel.Healthy));

    public static Task DegradedAsync(TestNode node, string text) => Poll.UntilAsync(
        $"{node} reports \"{text}\"",
        () => HealthOf(node).IfReadable is { Level: HealthLevel.Degraded } health
            && health.Text!.Contains(text, StringComparison.Ordinal));

    public static async Task WipeAsync(TestCluster cluster)
    {
        foreach (TestNode node in cluster.Members)
        {
            await cluster.CrashAsync(node.Name);
            Directory.Delete(cluster.DataDirectoryOf(node.Name), recursive: true);
        }
    }

    public HarmonyArchive Open(MemoryBucket bucket, params string[] keys) =>
        new(new ArchiveOptions { Store = new MemoryArchiveStore(bucket.Url), Keys = keys is [] ? [Key] : keys })
        {
            RetryTime = TimeSpan.Zero,
        };

    public string Hocon(string more = "") => $$"""
        harmony.archive {
          url = "{{Bucket.Url}}"
          store-class = "{{typeof(MemoryArchiveStore).FullName}}, HarmonyDB.Tests"
          keys = ["{{Key}}"]
          upload-interval = 100ms
          restore-after = 1ms
          prune = off
        }
        {{more}}
        """;

    public async Task<TestCluster> StartAsync(TestClusterOptions options)
    {
        TestCluster cluster =
            await TestCluster.StartAsync(options with { Hocon = Hocon(options.Hocon), StableLeader = true });
        await HealthyAsync(cluster);
        return cluster;
    }

    /// <summary>Writes one more key and event.</summary>
    /// <returns>How many there are of each.</returns>
    public async Task<int> WriteAsync(TestNode node, int bytes = 0)
    {
        byte[] text = Encoding.UTF8.GetBytes($"secret-{++_written}");
        await node.Database.PutAsync(text, new byte[bytes]);
        await node.Database.Streams().AppendAsync(new($"s{_written}", [new StreamEvent(1, text) { Tags = ["t"] }]));
        return _written;
    }

    /// <summary>Writes one more key and event, and waits until they are restorable.</summary>
    public async Task<ulong> WriteAndUploadAsync(TestNode node) =>
        await node.Database.MarkArchiveAsync($"m{await WriteAsync(node)}");

    /// <summary>Waits for the restore point after a mark, which may be uploaded later than the mark.</summary>
    /// <returns>A time after that point.</returns>
    public async Task<DateTimeOffset> AwaitPointAsync(ulong mark)
    {
        await Poll.UntilAsync($"the archive has a point after index {mark}", async () =>
        {
            ArchiveContent content = await ArchiveContent.ReadAsync(Archive.Objects, default);
            return content.Timelines[^1].Ranges.Any(range => range.LastPoint.Index >= mark);
        });

        // A point's time is rounded up to the next millisecond.
        DateTimeOffset time = TimeProvider.System.GetUtcNow().AddMilliseconds(1);
        await Poll.UntilAsync("that time has passed", () => TimeProvider.System.GetUtcNow() > time);
        return time;
    }

    /// <summary>Prunes twice, when everything that exists is far beyond the retention.</summary>
    public async Task PruneAllAsync()
    {
        foreach (int days in (int[])[100, 2])
        {
            Bucket.Age(TimeSpan.FromDays(days));
            await Archive.PruneAsync();
        }
    }

    public string NewDirectory() => _folder.File($"{Guid.NewGuid():n}");

    /// <summary>The number of keys after a restore.</summary>
    public async Task<long> CountAsync(ArchiveRestoreOptions? target = null, MemoryBucket? bucket = null) =>
        (await Open(bucket ?? Bucket).VerifyAsync(_folder.FullPath, target)).Member.Content.Keys;

    public async Task<string> TimelinesAsync() =>
        string.Join(", ", (await Archive.StatusAsync()).Timelines.Select(t => $"{t.Origin} {t.State}"));

    public void Dispose()
    {
        MemoryBucket.All.TryRemove(Bucket.Url.Host, out _);
        _folder.Dispose();
    }
}
