using System.Text;
using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Persistence;
using HarmonyDB.Server;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>The commands under <c>harmony journal</c>.</summary>
public sealed partial class JournalTests
{
    private const string Header = "{'type':'journal','format':1,'position':2}\n";
    private const string First = "{'type':'event','stream':'a','position':1,'sequence_number':1,'data':''}\n";

    [Fact]
    public async Task Export_ThenAnInterruptedImportAndAnother_KeepEverything()
    {
        IEventStreams source = cluster.Database.Streams("source");
        await FillAsync(source);
        await source.AppendAsync(
            new("many", [.. Enumerable.Range(1, 3000).Select(i => new StreamEvent(i, Bytes(i % 9)))]));
        await source.AppendAsync(new("purged", [new(1, default)]));
        await source.PurgeAsync("purged");
        string file = Path.Combine(cluster.Root.FullName, "source.jsonl.gz");
        CommandRun export = await cluster.RunAsync("journal", "export", "--journal", "source", "-o", file);
        Assert.Equal($"3,056 events, 7 ids and 3 snapshots exported to {file}\n", export.Output);

        byte[] plain = (await cluster.RunAsync("journal", "export", "--journal", "source")).Bytes.ToArray();
        CommandRun broken = cluster.Command();
        broken.ByteInput = new MemoryStream(plain[..plain.AsSpan().IndexOf("\"position\":\"2900\""u8)]);
        await broken.RunAsync("journal", "import", "-", "--journal", "target");
        Assert.Contains("truncated", broken.Error, StringComparison.Ordinal);
        Assert.InRange((await cluster.Database.Streams("target").StatisticsAsync()).Position, 1, 2899);

        for (int run = 0; run < 2; run++)
        {
            CommandRun import = await cluster.RunAsync("journal", "import", file, "--journal", "target");
            Assert.StartsWith("3,056 events, 7 ids and 3 snapshots imported; the journal had", import.Output,
                StringComparison.Ordinal);
            Assert.Equal(await DescribeAsync(source), await DescribeAsync(cluster.Database.Streams("target")));
        }

        await cluster.Database.Streams("used").AppendAsync(new("s0", [new(1, default)]));
        CommandRun other = await cluster.RunAsync("journal", "import", file, "--journal", "used");
        Assert.Contains("other events", other.Error, StringComparison.Ordinal);
        Assert.Equal(
            (ExitCode.Failed, 1), (other.ExitCode, (await cluster.Database.Streams("used").StatisticsAsync()).Events));
    }

    [Fact]
    public async Task Export_WhileEventsAreAppended_DoesNotClaimTheirNumbers()
    {
        IEventStreams streams = cluster.Database.Streams("moving");
        await streams.AppendAsync(new("a", [new(1, default)]));
        using var output = new MemoryStream();
        var exporter = new JournalExporter(streams, await streams.StatisticsAsync(), output);
        await streams.AppendAsync(new("a", [new(2, default)]));

        Assert.Equal(1, (await exporter.RunAsync(_ => { }, CancellationToken.None)).Events);
        Assert.True(exporter.HasChanged);
        Assert.Contains(
            "\"highest_sequence_number\":\"0\"", Encoding.UTF8.GetString(output.ToArray()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "not the export of a journal")]
    [InlineData("{'key':'a','value':'b'}", "not the export of a journal")]
    [InlineData("{'type':'journal','format':5}", "does not read format 5")]
    [InlineData(Header + First, "truncated after line 2")]
    [InlineData(Header + First + "{'type':'ev", "line 3: the file is truncated")]
    [InlineData(Header + First + First, "line 3: the event's position must be above 1")]
    [InlineData(Header + First + "{'type':'end','events':2}", "line 3: the file has 1 events")]
    [InlineData(Header + First + "{'type':'end'}\n" + Header, "line 4: the file continues")]
    [InlineData(Header + "{'type':'event','data':'?'}\n", "line 2: the field")]
    [InlineData(Header + "{'type':'event','position':1}\n", "line 2: stream must be")]
    [InlineData(Header + "{'type':'snapshot','size':9,'data':'AA=='}\n{'type':'end'}\n", "the 9 bytes")]
    [InlineData(Header + "{'type':'stream','stream':'a'}\n", "line 2: a stream needs")]
    [InlineData(Header + "{'type':null}\n", "is not expected here")]
    public async Task Import_BadFile_SaysWhereAndWritesNothing(string text, string error)
    {
        string file = Path.Combine(cluster.Root.FullName, "bad.jsonl");
        await File.WriteAllTextAsync(file, text.Replace('\'', '"'));
        CommandRun run = await cluster.RunAsync("journal", "import", file, "--journal", "bad");

        Assert.Contains(error, run.Error, StringComparison.Ordinal);
        Assert.Equal(
            (ExitCode.Usage, 0), (run.ExitCode, (await cluster.Database.Streams("bad").StatisticsAsync()).Position));
    }

    [Theory]
    [InlineData("events")]
    [InlineData("ids")]
    [InlineData("stats")]
    [InlineData("export")]
    public async Task Command_JournalThatWasNeverWritten_IsAnError(string command)
    {
        CommandRun run = await cluster.RunAsync("journal", command, "--journal", "typo");

        Assert.Equal((ExitCode.NotFound, ""), (run.ExitCode, run.Output));
        Assert.Contains("journal named", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Backup_HasTheStreams_AndStoreCheckCoversThem()
    {
        IEventStreams streams = cluster.Database.Streams("backup");
        byte[] marker = "an event to find in the file"u8.ToArray();
        await FillAsync(streams);
        await streams.AppendAsync(new("marked", [new(1, marker)]));
        (string file, string data) =
            (Path.Combine(cluster.Root.FullName, "backup.gz"), Path.Combine(cluster.Root.FullName, "restored"));
        string address = $"127.0.0.1:{FreePorts.Take(1)[0]}";
        CommandRun[] runs =
        [
            await cluster.RunAsync("snapshot", "save", file),
            await cluster.RunAsync(
                "snapshot", "restore", file, "--data-dir", data, "--name", "r", "--raft-address", address),
        ];
        Assert.Equal([0x1f, 0x8b], (await File.ReadAllBytesAsync(file))[..2]);
        Assert.All(
            runs, run => Assert.Matches(@"[1-9][\d,]* events and [1-9]\d* snapshots? of \d+ streams", run.Output));
        Assert.Matches(
            "\"totalEvents\": ?\"?[1-9]", (await cluster.RunAsync("snapshot", "status", file, "-w", "json")).Output);

        await cluster.Database.PutAsync("beside-events"u8.ToArray(), "1"u8.ToArray());
        Assert.Matches("harmony journal export.*backup.*--journal", (await cluster.RunAsync("export")).Error);
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        }

        string store = Path.Combine(data, "store.hdb");
        CommandRun check = await cluster.RunAsync("store", "check", store);
        Assert.Equal(0, check.ExitCode);
        Assert.Contains("stream-events", check.Output, StringComparison.Ordinal);
        byte[] bytes = await File.ReadAllBytesAsync(store);
        bytes[bytes.AsSpan().IndexOf(marker)] ^= 1;
        await File.WriteAllBytesAsync(file + ".hdb", bytes);
        Assert.Equal(ExitCode.Failed, (await cluster.RunAsync("store", "check", file + ".hdb")).ExitCode);

        await using HarmonyNode node = await HarmonyNode.StartAsync(HarmonyConfig.Parse($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            harmony {
              name = r
              data-dir = {{HoconPath.Quote(data)}}
              cluster.members = [
                { name = r, raft-address = "{{address}}", client-urls = ["http://127.0.0.1:{{FreePorts.Take(1)[0]}}"] }
              ]
              log.segment-bytes = 16MiB
            }
            """));
        IEventStreams restored = node.Database.WithTimeout(RealCluster.Timeout).Streams("backup");
        long before = (await streams.StatisticsAsync()).Position;
        long after = (await restored.StatisticsAsync()).Position;
        Assert.Equal(new PositionLoss(before, after), await restored.FindLossAsync(before + 1));
        Assert.Equal(
            (await DescribeAsync(streams)).Select(line => line == $"position {before}" ? $"position {after}" : line),
            await DescribeAsync(restored));
    }

    [Fact]
    public async Task CompressedEvents_ArePrintedAndExportedAsPlainOnes_AndDamageIsNamed()
    {
        var payload = new StoredPayload(1, "", Encoding.UTF8.GetBytes($"{{\"Note\":\"{new string('x', 999)}\"}}"));
        await cluster.Database.Streams("plain").AppendAsync(new("s", [new(1, payload.Encode())]));
        await cluster.Database.Streams("packed").AppendAsync(new("s", [new(1, payload.Compress())]));
        await cluster.Database.Streams("cut").AppendAsync(new("s", [new(1, payload.Compress().AsMemory(..^9))]));

        string[][] commands = [["journal", "events"], ["journal", "export"], ["sql", "select * from events"]];
        foreach (string[] command in commands)
        {
            CommandRun plain = await cluster.RunAsync([.. command, "--journal", "plain"]);
            CommandRun packed = await cluster.RunAsync([.. command, "--journal", "packed"]);
            CommandRun cut = await cluster.RunAsync([.. command, "--journal", "cut"]);

            Assert.Equal((0, plain.Output), (packed.ExitCode, packed.Output));
            Assert.Equal(plain.Bytes.ToArray(), packed.Bytes.ToArray());

            // An export keeps damaged data as it is stored.
            bool fails = command[1] != "export";
            Assert.Equal(fails, cut.ExitCode != 0);
            Assert.Equal(fails, cut.Error.Contains("payload is damaged", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task IdsEventsAndStats_PrintTheJournal()
    {
        IEventStreams streams = cluster.Database.Streams();
        long time = new DateTime(2024, 5, 6, 7, 8, 9, DateTimeKind.Utc).Ticks;
        byte[] payload = new StoredPayload(1, "Opened", "{}"u8.ToArray()).Encode();
        await streams.AppendAsync(new("account-1", [new(1, payload) { Timestamp = time, Tags = ["t", "u"] }]));
        await streams.AppendAsync(new("raw", [new(1, "x"u8.ToArray()), new(2, "y\n"u8.ToArray())]));

        Assert.Contains("harmony journal export", (await cluster.RunAsync("export")).Error, StringComparison.Ordinal);
        Assert.Equal("account-1\t1\t0\nraw\t2\t0\n", (await cluster.RunAsync("journal", "ids")).Output);
        Assert.Equal("raw\t2\t0\n",
            (await cluster.RunAsync("journal", "ids", "--prefix", "r", "--limit", "1", "--follow")).Output);
        Assert.Equal(
            "1\taccount-1\t1\t2024-05-06T07:08:09.000Z\tt,u\tOpened\t{}\n",
            (await cluster.RunAsync("journal", "events", "--tag", "u")).Output);
        Assert.Equal(
            "3\traw\t2\t0\t\t\t\"y\\n\"\n", (await cluster.RunAsync("journal", "events", "raw", "--last", "1")).Output);
        Assert.EndsWith(
            "\"payload\":\"e30=\",\"value\":{}}\n",
            (await cluster.RunAsync("journal", "events", "--through", "1", "-w", "json")).Output,
            StringComparison.Ordinal);
        Assert.Contains("\"events\":\"3\"", (await cluster.RunAsync("journal", "stats", "-w", "json")).Output,
            StringComparison.Ordinal);
        Assert.Equal(ExitCode.NotFound, (await cluster.RunAsync("journal", "events", "nobody")).ExitCode);
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync("journal", "events", "raw", "--tag", "t")).ExitCode);
    }
}
