using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Streams;
using Xunit;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Tests.Streams;

/// <summary>Reads of an earlier state of a journal, and the guards of tags, beside deletes and purges.</summary>
public sealed class EarlierStateTests : IDisposable
{
    private static readonly string[] Names = ["a", "b", "c", "d", "e", "f"];

    private readonly StreamFixture _fixture = new(ClusterVersion.V10);

    private IOwnStreams Journal => _fixture.Journal().Own();

    public void Dispose() => _fixture.Dispose();

    // Each stream's events have its name as their tag.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Read_OfAnEarlierState_IsExact_OrSaysThatItIsAltered_AndOnlyAfterALoss(int seed)
    {
        var random = new Random(seed);
        for (int round = 0; round < 25; round++)
        {
            JournalPoint point = (await ReadAsync(new() { Limit = 0 })).Point!;
            List<(EventQuery Query, Result Result)> before = [];
            foreach (EventQuery query in Names.SelectMany(
                name => new EventQuery[] { new() { Stream = name, After = random.Next(20) }, new() { Tag = name } }))
            {
                before.Add((query, await ReadAsync(query)));
            }

            HashSet<string> lost = [];
            bool hasPurged = false;
            for (int step = random.Next(8); step > 0; step--)
            {
                string name = Names[random.Next(Names.Length)];
                int action = random.Next(20);
                long highest = (await Journal.GetAsync(name)).HighestSequenceNumber;
                hasPurged |= action == 0;
                lost.UnionWith(action < 4 ? [name] : []);
                await (action switch
                {
                    0 => Journal.PurgeAsync(name),
                    < 4 => Journal.DeleteAsync(name, random.NextInt64(highest + 1)),
                    _ => AppendAsync(name, name, random.Next(1, 60)),
                });
            }

            foreach ((EventQuery query, Result old) in before)
            {
                Result now = await ReadAsync(query with { AsOf = point });
                string what = $"seed {seed}, round {round}, {query}";
                Assert.True(!now.IsAltered || hasPurged || lost.Contains(query.Stream ?? query.Tag!), what);
                Assert.True(now.IsAltered || now.Positions.SequenceEqual(old.Positions), what);
                Assert.True(now.IsAltered || now.Guard.Highest == old.Guard.Highest, what);
            }
        }

        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    public async Task LongRead_KeepsTheStateOfItsFirstPage_AndNoticesADeleteAheadOfIt()
    {
        await AppendAsync("a", "t", 50, bytes: 7000);
        await AppendAsync("b", "u", 1);
        int pages = 0;
        var delete = new StreamCommand { Stream = ByteString.CopyFromUtf8("b"), DeleteThrough = 40 };
        _fixture.AfterPage = _ => _fixture.Apply(++pages == 1 ? delete : new() { Sweep = true });

        Result besideOtherDelete = await ReadAsync(new() { Tag = "t" });
        pages = 0;
        delete.Stream = ByteString.CopyFromUtf8("a");
        Result besideOwnDelete = await ReadAsync(new() { Stream = "a" });

        Assert.Equal((50, false), (besideOtherDelete.Positions.Count, besideOtherDelete.IsAltered));
        Assert.True(besideOwnDelete.IsAltered);
    }

    [Theory]
    [InlineData("nothing", true, true)]
    [InlineData("delete elsewhere", true, false)]
    [InlineData("delete before what was read", true, false)]
    [InlineData("delete", false, false)]
    [InlineData("long delete", false, false)]
    [InlineData("purge", false, false)]
    public async Task TagGuard_FailsOnceAnEventThatWasReadIsDeleted(string change, bool holds, bool holdsWithoutEvents)
    {
        await AppendAsync("a", "t", 500);
        await AppendAsync("b", "u", 1);
        Result read = await ReadAsync(new() { Tag = "t", After = 400 });

        await (change switch
        {
            "delete elsewhere" => Journal.DeleteAsync("b", 1),
            "delete before what was read" => Journal.DeleteAsync("a", 400),
            "delete" => Journal.DeleteAsync("a", 401),
            "long delete" => Journal.DeleteAsync("a", 500),
            "purge" => Journal.PurgeAsync("a"),
            _ => Task.CompletedTask,
        });

        JournalGuard named = read.Guard with { FirstEvents = [read.Positions[0]] };
        Assert.Equal((holds, holdsWithoutEvents), (Holds(named), Holds(read.Guard)));
        _fixture.Sweep();
        Assert.Equal((holds, holdsWithoutEvents), (Holds(named), Holds(read.Guard)));
    }

    [Fact]
    public async Task OlderCluster_CountsNoDeletes_AndOffersNoPoint()
    {
        using var older = new StreamFixture(ClusterVersion.V9);
        await older.Journal().AppendAsync(new("a", [new(1, default) { Tags = ["t"] }]));

        GuardedPage page = await older.Journal().Own()
            .ReadGuardedAsync(new() { Tag = "t" }, ReadConsistency.Linearizable, default).FirstAsync();

        Assert.Equal((null, null), (page.Point, page.Guard!.Deletions));
        Assert.Equal(
            ClusterVersion.V10,
            ClusterVersion.RequiredBy(new() { Commit = new() { Guards = { new EventGuard { Deletions = 0 } } } }));
    }

    [Theory]
    [InlineData(0, false, 0, 7)]
    [InlineData(5, false, 0, 8)]
    [InlineData(0, false, 9, 10)]
    [InlineData(0, true, 0, 13)]
    [InlineData(5, true, 9, 15)]
    public void JournalRecord_ReadsBack_InEachLength(long reserved, bool defers, long deletions, int length)
    {
        var record = new JournalRecord
        {
            Position = 3,
            Reserved = reserved,
            Deferral = defers ? new() { OpenWeight = 4 } : null,
            Deletions = deletions,
            LastPurge = deletions / 2,
        };

        Assert.Equal(length, record.Numbers.Length);
        Assert.Equivalent(record, JournalRecord.Read([.. record.Numbers.Select(number => (byte)number)]));
    }

    private bool Holds(JournalGuard guard)
    {
        CommitCommand commit = CommitEncoding.ToCommand(new(new()) { Guards = [guard] }, ByteString.Empty);
        return _fixture.Keyspace.Apply(new Command { Commit = commit }).Commit.Outcome == Outcome.Done;
    }

    private async Task AppendAsync(string stream, string tag, int count, int bytes = 1)
    {
        long highest = (await Journal.GetAsync(stream)).HighestSequenceNumber;
        IEnumerable<StreamEvent> events =
            Enumerable.Range(1, count).Select(i => new StreamEvent(highest + i, new byte[bytes]) { Tags = [tag] });
        await Journal.AppendAsync(new(stream, [.. events]));
    }

    private async Task<Result> ReadAsync(EventQuery query)
    {
        bool isAltered = false;
        List<GuardedPage> pages = await Journal
            .ReadGuardedAsync(query with { OnAltered = () => isAltered = true }, ReadConsistency.Linearizable, default)
            .ToListAsync();
        List<long> positions = [.. pages.SelectMany(page => page.Events).Select(e => e.Position)];
        return new(positions, pages[0].Guard!, pages[0].Point, isAltered);
    }

    private sealed record Result(List<long> Positions, JournalGuard Guard, JournalPoint? Point, bool IsAltered);
}
