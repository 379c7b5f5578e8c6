using System.Diagnostics.Metrics;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

[Trait("Speed", "Slow")]
public sealed class BackupTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("harmony-backup-").FullName;
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(4);

    private string Backups => Path.Combine(_root, "backups");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task Backups_FailWhileTheDirectoryIsUnusable_ThenAreKeptUpToTheLimit()
    {
        await File.WriteAllTextAsync(Backups, "a file in its place");
        await using HarmonyNode node = await StartAsync("interval = 1s, keep = 2");
        PutResult put = await node.Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        await UntilAsync(() => Metric("failures") > 0);
        File.Delete(Backups);
        Directory.CreateDirectory(Backups);
        string prefix = Path.Combine(Backups, $"saver-{put.Header.ClusterId:x16}-");
        string[] old = [prefix + "20200101T000000Z.snapshot", prefix + "20200102T000000Z.snapshot"];
        string[] foreign =
        [
            prefix + "29990101T000000Z.snapshot",
            prefix + "20200101T000000Z.snapshot.gz",
            Path.Combine(Backups, "saver-0000000000000001-20200101T000000Z.snapshot"),
        ];
        Array.ForEach([.. foreign, .. old], path => File.WriteAllText(path, ""));

        await UntilAsync(() => !old.Any(File.Exists));
        await node.StopAsync();

        Assert.All(foreign, path => Assert.True(File.Exists(path), path));
        string[] made = [.. Directory.GetFiles(Backups).Except(foreign)];
        Assert.InRange(made.Length, 2, 3); // The stop may come between a backup and its pruning.
        Assert.All(made, path => Assert.Equal(put.Header.Revision, SnapshotFile.Inspect(path, _root).Revision));
    }

    [Fact]
    public async Task LostVolume_BesideTheNodesBackups_FailsTheStart_UntilOneIsRestored()
    {
        await using (HarmonyNode lost = await StartAsync("interval = 1s"))
        {
            await lost.Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            await UntilAsync(() => BackupDirectory.NewestOf(Backups, "saver") is { } path
                && SnapshotFile.Inspect(path, _root).Keys == 1);
        }

        Directory.Delete($"{_root}/data", recursive: true);
        var refusal = await Assert.ThrowsAsync<DataFolderException>(() => StartAsync("interval = 1d"));

        string named = refusal.Message.Split('\'')[1];
        SnapshotFile.Restore(named, $"{_root}/data", "saver", $"127.0.0.1:{_ports[0]}", []);
        await using HarmonyNode restored = await StartAsync("interval = 1d");
        Assert.NotNull(await restored.Database.GetAsync("a"u8.ToArray()));
    }

    [Fact]
    public async Task SnapshotCall_WithoutAQuorum_Fails_UnlessItAllowsAStaleOne()
    {
        await WithTwoMembersAsync("", member => member.PutAsync("a"u8.ToArray(), "1"u8.ToArray()));
        await using HarmonyNode alone = await StartOneOfTwoAsync(0, "limits.request-timeout = 300ms");
        var url = new Uri($"http://127.0.0.1:{_ports[2]}");
        using var client = new EtcdClient(new() { Endpoints = [$"{url}"], RequestTimeout = TimeSpan.FromMinutes(1) });

        var failure = await Assert.ThrowsAsync<EtcdException>(() => client.SnapshotAsync(url).FirstAsync().AsTask());

        Assert.Contains("no leader", failure.Message, StringComparison.Ordinal);
        Assert.NotEmpty(await client.SnapshotAsync(url, new() { AllowStale = true }, default).ToListAsync());
    }

    [Fact]
    public async Task Compress_IsTurnedOn_BackupsOfBothKindsCountTowardsTheLimit()
    {
        await using (HarmonyNode plain = await StartAsync("interval = 1d"))
        {
            await plain.Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            await UntilAsync(() => Directory.Exists(Backups) && Directory.GetFiles(Backups).Length == 1);
        }

        string uncompressed = Directory.GetFiles(Backups)[0];
        await using (await StartAsync("interval = 1s, keep = 1, compress = on"))
        {
            await UntilAsync(() => !File.Exists(uncompressed));
        }

        string made = Directory.GetFiles(Backups)[0];
        Assert.EndsWith("Z.snapshot.gz", made, StringComparison.Ordinal);
        Assert.Equal([0x1f, 0x8b], (await File.ReadAllBytesAsync(made))[..2]);
        Assert.Equal(1, SnapshotFile.Inspect(made, _root).Keys);
    }

    [Fact]
    public async Task Restart_ContinuesTheScheduleAndTheAge()
    {
        await using (await StartAsync("interval = 1d"))
        {
            await UntilAsync(() => Directory.Exists(Backups) && Directory.GetFiles(Backups).Length == 1);
        }

        string first = Directory.GetFiles(Backups)[0];
        Assert.True(OperatingSystem.IsWindows()
            || File.GetUnixFileMode(first) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        string earlier = FormattableString.Invariant(
            $"{first[..^25]}{DateTime.UtcNow.AddHours(-5):yyyyMMdd'T'HHmmss}Z.snapshot");
        File.Move(first, earlier);

        await using (HarmonyNode node = await StartAsync("interval = 1d"))
        {
            await node.Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            await UntilAsync(() => Metric("age") >= 5 * 3600);
        }

        Assert.Equal([earlier], Directory.GetFiles(Backups));
        await using (await StartAsync("interval = 4h"))
        {
            await UntilAsync(() => Directory.GetFiles(Backups).Length == 2 && Metric("age") < 3600);
        }
    }

    [Fact]
    public async Task BackupDirectory_InsideTheDataDirectory_IsRejected()
    {
        var rejected = await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => StartAsync($"dir = {HoconPath.Quote($"{_root}/data/backups")}"));

        Assert.Contains("inside harmony.data-dir", Assert.Single(rejected.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AllStoresAreLost_BackupsAndStatusNameTheDamage()
    {
        await WithTwoMembersAsync("", async node =>
        {
            await node.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            string first = Directory.GetFiles(Path.Combine(node.Settings.DataDirectory, "log"), "*.log").Single();
            await node.DefragmentAsync();
            await UntilAsync(() =>
                !File.Exists(first) && File.Exists(Path.Combine(node.Settings.DataDirectory, "configuration")));
        });
        Array.ForEach(Directory.GetFiles(_root, "store.hdb", SearchOption.AllDirectories), File.Delete);

        await WithTwoMembersAsync($"backup {{ dir = {HoconPath.Quote(Backups)}, interval = 1d }}", async node =>
        {
            using var http = new HttpClient { BaseAddress = new Uri(node.Settings.All.Self.ClientUrls[0]) };
            await Poll.UntilAsync("a leader", async () => (await node.StatusAsync()).Leader != 0);
            await UntilAsync(() => Metric("failures") > 0);
            foreach (string call in (string[])["status", "snapshot"])
            {
                using var body = new StringContent("{}");
                using var response = await http.PostAsync(new Uri($"v3/maintenance/{call}", UriKind.Relative), body);
                string text = await response.Content.ReadAsStringAsync();
                Assert.Contains("The store is missing", text, StringComparison.Ordinal);
            }
        });
    }

    private static double? Metric(string name)
    {
        double? seen = null;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == $"harmonydb.backup.{name}")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => seen = value);
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => seen = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return seen;
    }

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        while (!condition())
        {
            await timer.WaitForNextTickAsync(deadline.Token);
        }
    }

    private async Task WithTwoMembersAsync(string settings, Func<HarmonyDb, Task> each)
    {
        HarmonyNode[] nodes = await Task.WhenAll(Enumerable.Range(0, 2).Select(i => StartOneOfTwoAsync(i, settings)));
        await using HarmonyNode first = nodes[0], second = nodes[1];
        await Task.WhenAll(nodes.Select(node => each((HarmonyDb)node.Database)));
    }

    private Task<HarmonyNode> StartOneOfTwoAsync(int position, string settings)
    {
        return HarmonyNode.StartAsync(HarmonyConfig.Parse($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            harmony {
              name = n{{position}}
              data-dir = {{HoconPath.Quote($"{_root}/{position}")}}
              cluster.members = [{{Member(0)}}, {{Member(1)}}]
              limits.request-timeout = 5m, store.checkpoint-interval = 1s
              {{settings}}
            }
            """));

        string Member(int i) => $"{{ name = n{i}, raft-address = \"127.0.0.1:{_ports[i]}\", "
            + $"client-urls = [\"http://127.0.0.1:{_ports[2 + i]}\"] }}";
    }

    private Task<HarmonyNode> StartAsync(string backup) => HarmonyNode.StartAsync(HarmonyConfig.Parse($$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        harmony {
          name = saver
          data-dir = {{HoconPath.Quote($"{_root}/data")}}
          cluster.members = [
            { name = saver, raft-address = "127.0.0.1:{{_ports[0]}}", client-urls = ["http://127.0.0.1:{{_ports[1]}}"] }
          ]
          log.segment-bytes = 4MiB, limits.request-timeout = 30s
          backup { dir = {{HoconPath.Quote(Backups)}}, {{backup}} }
        }
        """));
}
