using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Archive;

/// <summary>
/// An archive of six writes, with the mark "mN" after the Nth. A second base was made ten days after the first, between
/// writes 3 and 4. The last write has no mark, and was uploaded at the node's stop.
/// </summary>
public sealed class RecordedArchive : IAsyncLifetime, IDisposable
{
    internal ArchiveScenario Scenario { get; } = new();

    internal List<(ulong Index, DateTimeOffset Time, string LastChunk)> Marks { get; } = [];

    public async Task InitializeAsync()
    {
        await using TestCluster cluster = await Scenario.StartAsync(new() { Members = 1 });
        MemoryBucket bucket = Scenario.Bucket;
        while (await Scenario.WriteAsync(cluster["n1"]) is < 6 and var count)
        {
            ulong index = await cluster["n1"].Database.MarkArchiveAsync($"m{count}");
            Marks.Add((index, await Scenario.AwaitPointAsync(index), bucket.Names("1/log/")[^1]));
            if (count == 3)
            {
                await cluster["n1"].Database.MarkArchiveAsync("twice");
                await cluster["n1"].Database.MarkArchiveAsync("twice");
                bucket.ClockAhead = TimeSpan.FromDays(10);
                string first = bucket.Names("1/base/").Single();
                bucket.Objects.TryRemove(first, out var manifest);
                await Poll.UntilAsync("the lost base is replaced", () => bucket.Names("1/base/") is [_]);
                bucket.Objects[first] = manifest;
            }
        }

        await cluster.StopAsync("n1");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => Scenario.Dispose();
}
