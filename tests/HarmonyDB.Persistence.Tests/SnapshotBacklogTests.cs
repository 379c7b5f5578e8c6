using System.Reflection;
using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>What the plugins do with calls that have to wait.</summary>
[Trait("Speed", "Slow")]
public sealed class SnapshotBacklogTests
{
    [Fact]
    public void File_HasNoClearText_AndAChangedByteIsReported()
    {
        using var folder = new TemporaryFolder();
        var file = new SpillFile(folder.FullPath);
        using SpillFile.Content content = file.Write([.. Enumerable.Repeat((byte)'a', 128 << 10)]);

        // The file has no name.
        var stream = (FileStream)typeof(SpillFile)
            .GetField("_stream", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(file)!;
        byte[] stored = new byte[content.Length];
        stream.ReadExactly(stored);
        RandomAccess.Write(stream.SafeFileHandle, [(byte)~stored[^1]], stored.Length - 1);

        Assert.Equal(-1, stored.AsSpan().IndexOf("aaaaaaaa"u8));
        Assert.NotEqual(stored[..(64 << 10)], stored[(64 << 10)..]);
        Assert.Throws<IOException>(content.Read);
    }

    [Fact]
    public async Task Snapshots_BeyondTheBudget_WaitInAFileWithoutAName_AndReadBackWhole()
    {
        using var folder = new TemporaryFolder();
        var backlog = new SnapshotBacklog(new SpillFile(folder.FullPath), Plugins.Timeout, maxBytes: 1);
        using SnapshotBacklog.Entry inMemory = backlog.Add(new(0, 0, new byte[1]));
        var random = new Random(1);
        List<(SnapshotBacklog.Entry Entry, byte[] Bytes)> waiting = [];
        for (int step = 0; step < 200 || waiting.Count > 0; step++)
        {
            if (step < 200 && random.Next(waiting.Count + 3) < 3)
            {
                byte[] bytes = new byte[random.Next(2) == 0 ? random.Next(1, 300_000) : random.Next(1, 4) << 16];
                random.NextBytes(bytes);
                waiting.Add((backlog.Add(new(step, 0, bytes)), [.. bytes]));
                Array.Clear(bytes);
                Assert.True(OperatingSystem.IsWindows() || Directory.GetFiles(folder.FullPath) is []);
                continue;
            }

            (SnapshotBacklog.Entry Entry, byte[] Bytes) next = waiting[random.Next(waiting.Count)];
            Assert.True((await ReadAsync(next.Entry)).Span.SequenceEqual(next.Bytes));
            next.Entry.Dispose();
            waiting.Remove(next);
        }
    }

    [Fact]
    public async Task Snapshot_WithoutAFile_WaitsInTheBacklog_AndBeyondThatFailsWithTheReason()
    {
        using var folder = new TemporaryFolder();
        var backlog = new SnapshotBacklog(new SpillFile(folder.File("missing")), Plugins.Timeout, maxBytes: 1)
        {
            Fallback = new MemoryBudget(100),
        };
        using SnapshotBacklog.Entry first = backlog.Add(new(1, 0, new byte[100]));
        using SnapshotBacklog.Entry second = backlog.Add(new(2, 0, new byte[100]));

        IOException failure = Assert.Throws<IOException>(() => backlog.Add(new(3, 0, new byte[100])));

        Assert.Contains(folder.File("missing"), failure.Message, StringComparison.Ordinal);
        Assert.Equal(100, (await ReadAsync(second)).Length);
    }

    [Fact]
    public async Task FullStore_TakesSnapshotsAtTheirCall_AndLetsOthersRecoverAndDelete()
    {
        await using var nodes = new TestNodes();
        var plugins = new Plugins(await nodes.StartLocalAsync());
        IHarmonyDb database = HarmonyDb.Connect(plugins.System).WithTimeout(Plugins.Timeout);
        await plugins.WriteAsync("old", 1, "a", "b");
        var alarm = new Alarm((await database.StatusAsync()).Header.MemberId, AlarmKind.NoSpace);
        await database.RaiseAlarmAsync(alarm);
        byte[] large = new byte[Budgets.SnapshotBytes / 4];
        byte[] state = new byte[100_000];
        Task[] refused =
        [
            .. Enumerable.Range(0, 50).Select(i => plugins.WriteAsync($"w{i}", 1, (object)new byte[200_000])),
            .. Enumerable.Range(0, 5).Select(i => plugins.SaveAsync($"large{i}", 1, large)),
            plugins.SaveAsync("mutable", 1, state),
        ];
        await plugins.AskSnapshotsAsync<ActorIdentity>(new Identify(0));
        state[0] = large[0] = 1;

        await plugins.DeleteAsync("old", 1);
        Assert.Equal(["b"], await plugins.PayloadsAsync("old"));
        Assert.Null(await plugins.LoadAsync("old"));
        Assert.DoesNotContain(refused, call => call.IsCompleted);

        await database.DisarmAsync(alarm);
        await Task.WhenAll(refused);
        SelectedSnapshot?[] saved = [await plugins.LoadAsync("mutable"), await plugins.LoadAsync("large4")];
        Assert.All(saved, snapshot => Assert.Equal(0, ((byte[])snapshot!.Snapshot)[0]));
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(SnapshotBacklog.Entry entry)
    {
        ReadOnlyMemory<byte> data = default;
        await entry.UseAsync(snapshot => Task.FromResult(data = snapshot.Data), default);
        return data;
    }
}
