using HarmonyDB.Client;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>What a query reports for events that were deleted before it reached them.</summary>
public sealed class DeletionMarkTests
{
    private static readonly string?[] Tags = [null, "t0", "t1", "t2", "unused"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Query_ReportsTheNewestOfItsDeletedEvents_WhetherSweptOrNot(int seed)
    {
        using var fixture = new StreamFixture(ClusterVersion.V3);
        IEventStreams streams = fixture.Journal();
        var random = new Random(seed);
        List<(string Stream, long Number, string Tag)> events = [];
        HashSet<int> deleted = [];
        HashSet<string> purged = [];
        for (int step = 0; step < 30; step++)
        {
            string stream = $"s{step}";
            StreamEvent[] added =
            [
                .. Enumerable.Range(1, random.Next(1, 120))
                    .Select(number => new StreamEvent(number, default) { Tags = [$"t{random.Next(3)}"] }),
            ];
            await streams.AppendAsync(new(stream, added));
            events.AddRange(added.Select(e => (stream, e.SequenceNumber, e.Tags.Single())));

            string victim = $"s{random.Next(step + 1)}";
            long through = random.Next(4) == 0 ? 0 : random.Next(1, 120);
            if (through == 0)
            {
                // A purge is not reported. What was deleted before it stays reported, once that has been swept.
                fixture.Sweep();
                await streams.PurgeAsync(victim);
                purged.Add(victim);
            }

            through = purged.Contains(victim) ? 0 : through;
            await streams.DeleteAsync(victim, through);
            deleted.UnionWith(Enumerable.Range(1, events.Count)
                .Where(position => events[position - 1].Stream == victim && events[position - 1].Number <= through));

            foreach (string? tag in Tags)
            {
                int after = random.Next(events.Count);
                int expected =
                    deleted.Where(p => p > after && (tag is null || events[p - 1].Tag == tag)).Append(0).Max();
                Assert.Equal(expected, await MissedAsync(streams, tag, after));
                Assert.Equal(0, await MissedAsync(fixture.Journal("other"), tag, 0));
            }
        }

        fixture.AssertHashIsOfContent();
    }

    [Fact]
    public async Task ClusterVersion2_StoresNoMark()
    {
        using var fixture = new StreamFixture();
        await fixture.Journal().AppendAsync(new("a", [new(1, default)]));
        await fixture.Journal().DeleteAsync("a", 1);

        Assert.Equal(0, await MissedAsync(fixture.Journal(), null, 0));
    }

    private static async Task<long> MissedAsync(IEventStreams streams, string? tag, long after)
    {
        long missed = 0;
        await streams.ReadAsync(new() { Tag = tag, After = after, OnMissed = at => missed = Math.Max(missed, at) })
            .CountAsync();
        return missed;
    }
}
