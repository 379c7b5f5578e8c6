using System.Text.Json.Nodes;
using Google.Protobuf;
using HarmonyDB.Archive;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Server;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class ArchiveCommandTests : IDisposable
{
    private readonly ArchivedNode _node = new();

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData("verify --time 2026-03-01T14:30:00", "with a zone")]
    [InlineData("log --since 2026-03-01", "with a zone")]
    [InlineData("log --since 2026-03-01T14:30Z --until 2026-03-01T15:00+01:00", "later than")]
    [InlineData("verify --index 3 --mark m", "exclude each other")]
    [InlineData("verify --index 0", "1 or more")]
    [InlineData("restore --data-dir d --initial-cluster a=http://127.0.0.1:1", "needs --name")]
    [InlineData("restore", "--data-dir")]
    [InlineData("restore --data-dir d --force", "needs --take-over")]
    [InlineData("choose --timeline 1 --force", "needs --cluster-id")]
    [InlineData("prune", "--retention")]
    [InlineData("prune --retention 7", "hours or days")]
    [InlineData("choose", "either")]
    [InlineData("choose --timeline 1 --cluster-id a", "either")]
    [InlineData("choose --cluster-id 0", "hexadecimal")]
    public async Task WrongCommandLine_IsExplained(string line, string text)
    {
        string[] words = line.Split(' ');
        Assert.Contains(text, (await _node.RunAsync(ExitCode.Usage, words[0], words[1..])).Error);
    }

    [Fact]
    public async Task Archive_IsInspected_AndRestoredForListedMembers()
    {
        await _node.RunAsync(ExitCode.NotFound, "status");
        await using (HarmonyNode old = await _node.StartAsync("old"))
        {
            IHarmonyDb database = old.Database.WithTimeout(RealCluster.Timeout);
            await database.MarkArchiveAsync("two\nlines");
            await database.PutAsync(new PutRequest("k\n"u8.ToArray(), default));
            await database.Streams().AppendAsync(new("cart", [new StreamEvent(1, new byte[1])]));
            await database.Streams().PurgeAsync("cart");
            await database.MarkArchiveAsync("end");
        }

        Assert.Matches(@"(?s)1 +current.*two\\nlines", await _node.OutputAsync("status"));
        Assert.Matches("^.*Z  append cart 1..1\n.*Z  purge cart\n$", await _node.OutputAsync("log", "--stream=cart"));
        Assert.Contains("put \"k\\n\"", await _node.OutputAsync("log"));
        Assert.StartsWith("0 keys", await _node.OutputAsync("verify", "--mark", "two\nlines"));
        Assert.Contains("Restorable:", (await _node.RunAsync(ExitCode.NotFound, "verify", "--index=9999")).Error);
        Assert.Equal("0 objects deleted\n", await _node.OutputAsync("prune", "--retention", "7d"));
        await _node.RunAsync(ExitCode.Usage, "restore", "--data-dir", _node.PathOf("old"));

        CommandRun copy = await _node.RunAsync(
            0, "restore", "--data-dir", _node.PathOf("n0"), "--name", "n0", "-w", "json",
            "--initial-cluster", $"n0=http://{_node.Address(0)},n1=http://{_node.Address(1)}");
        Assert.StartsWith("timeline 2 ", await _node.OutputAsync("choose", "--cluster-id", copy.Error.Trim()[^16..]));
        CommandRun baseless = await _node.RunAsync(ExitCode.Failed, "status", "-w", "json");
        Assert.Contains("timeline 2 has no base", baseless.Error);
        JsonNode timeline = JsonNode.Parse(baseless.Output)!["timelines"]![1]!;
        Assert.Equal((string?)JsonNode.Parse(copy.Output)!["cluster_id"], (string?)timeline["cluster_id"]);
        Assert.StartsWith("timeline 1 ", await _node.OutputAsync("choose", "--timeline", "1"));

        await using HarmonyNode first = await _node.StartAsync("n0", 0, members: 2);
        await using HarmonyNode second = await _node.StartAsync("n1", 1, members: 2);
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(async () =>
            Assert.Equal(1, (await second.Database.RangeAsync(new RangeRequest("k\n"u8.ToArray()))).Count)) is null);
    }

    // Points arrive a chunk after their index, and some are a millisecond apart.
    [Theory]
    [InlineData("", "1:- 2:1 3:1 4:2 5:2 6:2 7:2 8:2 9:4 10:4")]
    [InlineData("--since=1970-01-01T00:00:03Z", "6:2 7:2 8:2 9:4 10:4")]
    [InlineData("--until=1970-01-01T00:00:01.5Z", "1:- 2:1 3:1")]
    [InlineData("--since=1971-01-01T00:00Z", "")]
    public async Task Log_PrintsTheLastTimeThatExcludesEachWrite(string option, string expected)
    {
        ArchiveContent archive = await ArchiveContent.ReadAsync(await WriteChunksAsync(), default);
        List<string> printed = [];
        string output = await _node.OutputAsync("log", $"-w json {option}".Trim().Split(' '));
        foreach (string line in output.Split('\n')[..^1])
        {
            JsonNode write = JsonNode.Parse(line)!;
            ulong index = ulong.Parse((string)write["index"]!, provider: null);
            var time = (DateTimeOffset?)write["time"];
            printed.Add(time is null ? $"{index}:-" : $"{index}:{time.Value.Second}");
            var planner = new RestorePlanner(archive, new() { Time = time }, default);
            Assert.True(time is null || (await planner.PlanAsync()).Index < index);
        }

        Assert.Equal(expected, string.Join(' ', printed));
    }

    [Theory]
    [InlineData("log")]
    [InlineData("status")]
    public async Task MissingChunk_IsNamedAfterTheOutput(string command)
    {
        await (await WriteChunksAsync()).DeleteAsync(ObjectNames.Chunk(1, 3), default);
        CommandRun run = await _node.RunAsync(ExitCode.Failed, command);
        Assert.Contains("1970", run.Output);
        Assert.Contains(ObjectNames.Chunk(1, 3), run.Error);
    }

    private async Task<ArchiveObjects> WriteChunksAsync()
    {
        var objects = new ArchiveObjects(new ArchiveOptions { Url = _node.Url, Keys = [_node.Key] });
        RestorePoint[] points = [Point(1, 1), Point(1, 1), Point(3, 2), Point(5, 2), Point(8, 4)];
        points[1].Time++;
        points[3].Time++;
        var catalog = new CatalogObject { Timelines = { new TimelineRecord { Number = 1 } } };
        var manifest = new BaseObject { FirstChunk = 1, PointChunk = 1, Point = points[0] };
        var put = new Command { Put = new PutCommand { Key = ByteString.CopyFromUtf8("k") } };
        var entry = new ChunkObject.Types.Entry { Payload = new CommandBatch { Commands = { put } }.ToByteString() };
        await objects.CreateAsync(ObjectNames.Catalog(1), catalog, default);
        await objects.CreateAsync(ObjectNames.Base(1, manifest), manifest, default);
        for (ulong i = 0; i < 5; i++)
        {
            var batch = new CommandBatch { Commands = { put, new Command { Mark = new() { Point = points[i] } } } };
            var marked = new ChunkObject.Types.Entry { Payload = batch.ToByteString() };
            var chunk = new ChunkObject { FirstIndex = (2 * i) + 1, Entries = { entry, marked } };
            chunk.Points.AddRange(points.Take((int)i + 1).TakeLast(2));
            await objects.CreateAsync(ObjectNames.Chunk(1, i + 1), chunk, default);
        }

        return objects;

        static RestorePoint Point(ulong index, int second) => new() { Index = index, Time = second * 1000 };
    }
}
