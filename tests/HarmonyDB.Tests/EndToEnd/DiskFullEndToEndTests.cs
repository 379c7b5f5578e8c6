using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node on a file system of a few megabytes that fills up, and has space again.</summary>
[Trait("Speed", "Slow")]
public sealed class DiskFullEndToEndTests : IDisposable
{
    private const int TestTimeoutMilliseconds = 90_000;
    private const int ValueBytes = 100_000;
    private const int BallastBytes = 24 << 20;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task SmallReserve_AnotherProgramFillsTheDisk_CompactionStillCommits()
    {
        using SmallDisk disk = SmallDisk.TryMount(_folder.FullPath, mebibytes: 64)
            ?? throw new SkipException(SmallDisk.Requirement);
        EmbeddedNode node = await StartWithDefaultsAsync();
        await node.PutAsync("first", "1");
        long freeBytes = new DriveInfo(_folder.FullPath).AvailableFreeSpace;
        await File.WriteAllBytesAsync(_folder.File("ballast"), new byte[freeBytes - (256 << 10)]);

        string largest = new('v', 1_500_000);
        int written = await FillAsync(node, largest);
        DeleteRangeResult deleted = await node.Database.DeleteRangeAsync(new DeleteRangeRequest(Bytes("first")));
        await node.Database.CompactAsync(new CompactRequest(deleted.Header.Revision));
        await CheckAsync(node, written, largest);

        File.Delete(_folder.File("ballast"));
        await Poll.UntilAsync("it has space", async () => !(await node.Database.StatusAsync()).IsDiskFull);
        await node.PutAsync("again", "written");
        Assert.False((await node.StopAsync()).Failed);
        Assert.InRange(freeBytes >> 20, 48, 64);
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task AnotherProgramFillsTheDisk_ABurstIsAppliedOrRejected_AndReadsContinue()
    {
        using SmallDisk disk = SmallDisk.TryMount(_folder.FullPath, mebibytes: 64)
            ?? throw new SkipException(SmallDisk.Requirement);
        EmbeddedNode node = await StartWithDefaultsAsync();
        await node.PutAsync("first", "1");
        long freeBytes = new DriveInfo(_folder.FullPath).AvailableFreeSpace;
        await File.WriteAllBytesAsync(_folder.File("ballast"), new byte[freeBytes - (256 << 10)]);

        // As from 16 nodes: one node's own window would spread the burst.
        ulong cluster = (await node.Database.StatusAsync()).Header.ClusterId;
        var value = ByteString.CopyFrom(new byte[1_400_000]);
        ForwardedBatch[] burst = [.. Enumerable.Range(0, 16)
            .Select(i => new Command { Put = new() { Key = ByteString.CopyFromUtf8($"k{i}"), Value = value } })
            .Select(put => new ForwardedBatch(cluster, 1, new CommandBatch { Commands = { put } }.ToByteArray()))];
        ActorSelection leader = node.System.ActorSelection("/user/harmony/client");
        ForwardedBatchResponse[] responses = await Task.WhenAll(
            burst.Select(batch => leader.Ask<ForwardedBatchResponse>(batch, TimeSpan.FromSeconds(60))));

        Assert.Equal([BatchOutcome.Applied, BatchOutcome.DiskFull], responses.Select(r => r.Outcome).Distinct());
        RangeResult stored = await node.Database.RangeAsync(new RangeRequest(Bytes("k"), Bytes("l")));
        Assert.Equal(responses.Count(r => r.Outcome == BatchOutcome.Applied), stored.KeyValues.Count);
        await node.Database.CompactAsync(new CompactRequest(stored.Header.Revision));
        Assert.False((await node.StopAsync()).Failed);
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task LittleLiveData_CompactedConstantly_NeverFillsASmallVolume()
    {
        using SmallDisk disk = SmallDisk.TryMount(_folder.FullPath, mebibytes: 128)
            ?? throw new SkipException(SmallDisk.Requirement);
        EmbeddedNode node = await StartWithDefaultsAsync();

        byte[] value = new byte[1_000_000];
        for (int i = 0; i < 150; i++)
        {
            PutResult put = await node.Database.PutAsync(Bytes("key"), value);
            await node.Database.CompactAsync(new CompactRequest(put.Header.Revision) { Physical = true });
        }

        Assert.False((await node.Database.StatusAsync()).IsDiskFull);
        Assert.False((await node.StopAsync()).Failed);
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task W5_W22_Node_FileSystemFills_RefusesWritesReadsOnRestartsAndRecoversByItself()
    {
        using SmallDisk? disk = SmallDisk.TryMount(_folder.FullPath, mebibytes: 64);
        if (disk is null)
        {
            throw new SkipException(SmallDisk.Requirement);
        }

        string ballast = _folder.File("ballast");
        await File.WriteAllBytesAsync(ballast, new byte[BallastBytes]);
        string settings = $$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(_folder.File("data"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
              log { segment-bytes = 4MiB, retain-bytes = 1MiB }
              store.checkpoint-interval = 1s
            }
            """;
        EmbeddedNode node = await EmbeddedNode.StartAsync(TestSettings.Parse(settings));
        string value = new('v', ValueBytes);
        int written = await FillAsync(node, value);
        Assert.InRange(written, 50, 600);
        await CheckAsync(node, written, value);

        NodeStopReason reason = await node.StopAsync();
        Assert.False(reason.Failed, reason.Reason);
        node = await EmbeddedNode.StartAsync(TestSettings.Parse(settings));
        await CheckAsync(node, written, value);

        File.Delete(ballast);
        await Poll.UntilAsync("it takes writes again", async () =>
        {
            try
            {
                await node.PutAsync("again", "written");
                return true;
            }
            catch (HarmonyException e) when (e is DiskSpaceException or RequestTimeoutException)
            {
                return false;
            }
        });
        Assert.Equal("written", await node.GetAsync("again"));
        await CheckAsync(node, written, value);
        Assert.False((await node.StopAsync()).Failed);
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task DefaultRetention_MoreIsWrittenThanTheVolumeHolds_TheLogLeavesRoom()
    {
        using SmallDisk disk = SmallDisk.TryMount(_folder.FullPath, mebibytes: 64)
            ?? throw new SkipException(SmallDisk.Requirement);
        EmbeddedNode node = await EmbeddedNode.StartAsync(TestSettings.Parse($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(_folder.File("data"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
              log.segment-bytes = 2MiB
              store.checkpoint-bytes = 1MiB
              limits.request-timeout = 30s
            }
            """));
        var volume = new DriveInfo(_folder.FullPath);
        string value = new('v', ValueBytes);
        long leastFreeBytes = long.MaxValue;
        for (int i = 0; i < 700; i++)
        {
            PutResult put = await node.PutAsync("key", value);
            await node.Database.CompactAsync(new CompactRequest(put.Header.Revision));
            leastFreeBytes = Math.Min(leastFreeBytes, volume.AvailableFreeSpace);
        }

        Assert.False((await node.StopAsync()).Failed);
        Assert.InRange(leastFreeBytes >> 20, 8, 64);
    }

    // Writes until a put is rejected for lack of space and the status reports it. That may not last, since a checkpoint
    // can free space. A put with an unknown outcome also ends the loop.
    private static async Task<int> FillAsync(EmbeddedNode node, string value)
    {
        int written = 0;
        await Poll.UntilAsync("the first write is taken", () => node.Database.StatusAsync().Result.Role == "Leader");
        while (true)
        {
            try
            {
                await node.PutAsync($"k{written:d4}", value);
                written++;
            }
            catch (DiskSpaceException)
            {
                // The reserve may have freed space again between the rejection and the status request.
                if ((await node.Database.StatusAsync()).IsDiskFull)
                {
                    return written;
                }
            }
            catch (OutcomeUnknownException)
            {
                // The write was accepted just before the disk was found full, and waits for space.
            }
        }
    }

    private static async Task CheckAsync(EmbeddedNode node, int written, string value)
    {
        for (int i = 0; i < written; i++)
        {
            RangeResult found = await node.Database.RangeAsync(
                new RangeRequest(Bytes($"k{i:d4}")) { Serializable = true });
            Assert.Equal(value, Text(Assert.Single(found.KeyValues).Value));
        }
    }

    private Task<EmbeddedNode> StartWithDefaultsAsync() => EmbeddedNode.StartAsync(TestSettings.Parse($$"""
        harmony {
          data-dir = {{HoconPath.Quote(_folder.File("data"))}}
          cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
        }
        """));
}
