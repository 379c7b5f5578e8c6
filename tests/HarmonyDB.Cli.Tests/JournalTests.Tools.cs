using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Purges, snapshots, periods, Protobuf, and exports of some streams.</summary>
public sealed partial class JournalTests
{
    private static readonly long Noon = new DateTime(2024, 5, 6, 12, 0, 0, DateTimeKind.Utc).Ticks;

    [Fact]
    public async Task Purge_AsksFirst_AndDeletesOnlyThatId()
    {
        IEventStreams streams = await WithSnapshotsAsync("purge");
        await streams.AppendAsync(new("b", [new(1, default)]));
        string[] purge = ["journal", "purge", "a", "--journal", "purge"];
        const string What = "a with its events 1 to 9 and 4 snapshots";

        CommandRun unattended = await cluster.RunAsync(purge);
        Assert.Equal(ExitCode.Usage, unattended.ExitCode);
        Assert.Contains("try: --yes", unattended.Error, StringComparison.Ordinal);
        Assert.Equal($"would purge {What}\n", (await cluster.RunAsync([.. purge, "--dry-run", "--yes"])).Output);
        foreach (string no in (string[])["", "\n", "n\n", "yesterday\n"])
        {
            Assert.Equal(ExitCode.Failed, (await AnswerAsync(no, purge)).ExitCode);
        }

        Assert.Equal(9, (await streams.GetAsync("a")).HighestSequenceNumber);
        CommandRun yes = await AnswerAsync("Y\r\n", purge);
        Assert.Equal(($"This will purge {What}. Continue? [y/N] ", $"purged {What}\n"), (yes.Error, yes.Output));
        Assert.Equal([new StreamInfo("b", 1, 0)], await streams.ListAsync().ToListAsync());
        Assert.Empty(await streams.ListSnapshotsAsync("a", new()).ToListAsync());
        Assert.Equal(ExitCode.NotFound, (await cluster.RunAsync([.. purge, "--yes"])).ExitCode);
    }

    [Fact]
    public async Task Purge_IdOfWhichOnlyTheNameIsLeft_DeletesTheName()
    {
        IEventStreams streams = cluster.Database.Streams("name");
        await streams.SaveSnapshotAsync("a\u001b", new(1, 0, default));
        await streams.DeleteSnapshotsAsync("a\u001b", new());

        Assert.Equal(
            """{"stream":"a\u001B","highest_sequence_number":"0","deleted_through":"0","snapshots":"0","""
                + "\"dry_run\":false}\n",
            await OutputAsync("name", "purge a\u001b --yes -w json"));
        Assert.Empty(await streams.ListAsync().ToListAsync());
    }

    [Fact]
    public async Task Snapshots_AreListedNewestFirst()
    {
        await WithSnapshotsAsync("list");

        Assert.Equal(
            "8\t2024-05-06T12:00:00.000Z\t8\n6\t2024-05-06T12:00:00.000Z\t6\n",
            await OutputAsync("list", "snapshots a --limit 2"));
        Assert.EndsWith(
            $$"""{"stream":"a","sequence_number":"0","timestamp":"{{Noon}}","size":"0"}""" + "\n",
            await OutputAsync("list", "snapshots a -w json"),
            StringComparison.Ordinal);
        Assert.Equal(ExitCode.NotFound, (await RunAsync("list", "snapshots b")).ExitCode);
    }

    [Theory]
    [InlineData("--yes", 0, "", "deleted 4 snapshots of a, at the sequence numbers 0 to 8\n")]
    [InlineData("--yes --keep 1", 8, "8", "deleted 3 snapshots of a, at the sequence numbers 0 to 6\n")]
    [InlineData("--yes --after 6", 6, "6 3 0", "deleted 1 snapshot of a, at sequence number 8\n")]
    [InlineData("--yes --after 0 --through 3 -w json", 9, "8 6 0", "\"snapshots\":\"1\",\"dry_run\":false}")]
    [InlineData("--dry-run", 0, "8 6 3 0", "would delete 4 snapshots")]
    [InlineData("--after 8", 0, "8 6 3 0", "deleted 0 snapshots of a\n")]
    [InlineData("--keep 1", 0, "8 6 3 0", "no terminal")]
    [InlineData("--yes --after 6", 7, "8 6 3 0", "its events through 7 are deleted")]
    [InlineData("--yes --force", 7, "", "deleted 4 snapshots")]
    public async Task DeleteSnapshots_DeletesTheSelectedOnes_ButNotTheOnlyState(
        string options, long deletedEvents, string left, string message)
    {
        string journal = $"{Guid.NewGuid():N}";
        IEventStreams streams = await WithSnapshotsAsync(journal);
        await streams.DeleteAsync("a", deletedEvents);

        CommandRun run = await RunAsync(journal, $"delete-snapshots a {options}");

        Assert.Contains(message, run.ExitCode == 0 ? run.Output : run.Error, StringComparison.Ordinal);
        Assert.Equal(
            left,
            string.Join(' ', await streams.ListSnapshotsAsync("a", new()).Select(s => s.SequenceNumber).ToListAsync()));
    }

    [Theory]
    [InlineData("--since 2024-05-06T12:02:00.000Z", "3 5 6")]
    [InlineData("--until 2024-05-06T14:02+02:00", "1 2 4")]
    [InlineData("--since 2024-05-06T12:01Z --until 2024-05-06T12:03Z", "2 3 4 6")]
    [InlineData("--since 2024-05-06T12:02Z --limit 2", "3 5")]
    [InlineData("--until 2024-05-06T12:02Z --last 2", "2 4")]
    [InlineData("--until 2024-05-06T12:02Z --last 2 a", "2 4")]
    [InlineData("--since 2024-05-06T12:02Z --last 2 --limit 2 --follow", "5 6")]
    [InlineData("--since 2024-05-06T12:02Z --last 0", "")]
    [InlineData("--since 2025-01-01T00:00Z --last 3", "")]
    public async Task Events_OfAPeriod_AreFoundWhereverTheyAre(string options, string positions)
    {
        // A clock has gone back twice, and the last event has no time.
        IEventStreams streams = cluster.Database.Streams("period");
        int[] minutes = [0, 1, 2, 1, 3, 2];
        await streams.AppendAsync(new("a",
        [
            .. minutes.Select((minute, i) =>
                new StreamEvent(i + 1, default) { Timestamp = Noon + (minute * TimeSpan.TicksPerMinute) }),
            new(7, default),
        ]));

        string[] lines = (await OutputAsync("period", $"events {options}")).Split('\n')[..^1];

        Assert.Equal(positions, string.Join(' ', lines.Select(line => line.Split('\t')[0])));
    }

    [Theory]
    [InlineData("events --since 2024-05-06T12:00", "needs a time with a zone")]
    [InlineData("events --since 2024-05-06T12:00Z --until 2024-05-06T11:00Z", "not before --until")]
    [InlineData("events --until 2024-05-06T12:00Z --follow", "exclude each other")]
    [InlineData("events --protobuf -w json", "exclude each other")]
    [InlineData("export --stream a --stream ", "--stream is empty")]
    [InlineData("purge --yes ", "ID is empty")]
    [InlineData("delete-snapshots a --keep -1", "0 or more")]
    public async Task WrongOptions_AreRefused(string line, string error)
    {
        await WithSnapshotsAsync("wrong");

        CommandRun run = await RunAsync("wrong", line);

        Assert.Equal((ExitCode.Usage, ""), (run.ExitCode, run.Output));
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Protobuf_IsShownByFieldNumber_OnlyOnRequest()
    {
        byte[] data = new StoredPayload(99, "Paid", new byte[] { 10, 1, 97, 16, 42 }).Encode();
        await cluster.Database.Streams("proto").AppendAsync(new("a", [new(1, data)]));
        const string Fields = "1\ta\t1\t0\t\tPaid\t{1: \"a\", 2: 42}\n";
        CommandRun terminal = cluster.Command();
        terminal.IsInteractive = true;
        await terminal.RunAsync("journal", "events", "--journal", "proto");

        Assert.Equal(Fields, await OutputAsync("proto", "events --protobuf"));
        Assert.Equal("1\ta\t1\t0\t\tPaid\t\"\\n\\x01a\\x10*\"\n", terminal.Output);
        Assert.EndsWith(
            "\"payload\":\"CgFhECo=\"}\n", await OutputAsync("proto", "events -w json"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(SelectedStreams.MaxMerged)]
    public async Task Export_OfSomeStreams_HasTheirLinesOfTheWholeExport_AndIsImported(int further)
    {
        string journal = $"some-{further}";
        IEventStreams source = cluster.Database.Streams(journal);
        await FillAsync(source);
        await source.AppendAsync(
            new("s2", [.. Enumerable.Range(21, 2500).Select(i => new StreamEvent(i, Bytes(i % 99)))]));
        string[] others = [.. Enumerable.Range(0, further).Select(i => $"other-{i}")];
        foreach (string name in others)
        {
            await source.AppendAsync(new(name, [new(1, default)]));
        }

        string[] wanted = ["s0", "s2", "deleted", "only-snapshot", .. others];
        string options = string.Join(' ', wanted.Append("s0").Select(name => $"--stream {name}"));
        string file = Path.Combine(cluster.Root.FullName, $"{journal}.jsonl");

        Assert.Equal(
            $"{2535 + further:N0} events, {wanted.Length} ids and 3 snapshots exported to {file}\n",
            await OutputAsync(journal, $"export {options} -o {file}"));

        string owner = "";
        Assert.Equal(
            (await ExportAsync(journal))[1..^1].Where(line => wanted.Contains(owner = StreamOf(line) ?? owner)),
            (await File.ReadAllLinesAsync(file))[1..^1]);
        await OutputAsync($"{journal}-copy", $"import {file}");
        Assert.Equal(new StreamInfo("s0", 20, 5), await cluster.Database.Streams($"{journal}-copy").GetAsync("s0"));
        CommandRun typo = await RunAsync(journal, "export --stream s0 --stream typo");
        Assert.Equal((ExitCode.NotFound, 0), (typo.ExitCode, typo.Bytes.Length));
    }

    [Fact]
    public async Task Export_OfManySnapshots_HasEachAfterItsStream_NewestFirst()
    {
        IEventStreams streams = cluster.Database.Streams("order");
        await Task.WhenAll(Enumerable.Range(0, 600).Select(i => SaveAsync($"s{i % 200}", i)));
        await Task.WhenAll(Enumerable.Range(0, 1100).Select(i => SaveAsync("long", i)));
        List<string> expected = [];
        await foreach (StreamInfo stream in streams.ListAsync())
        {
            expected.Add($"{stream.Name} ");
            expected.AddRange(await streams.ListSnapshotsAsync(stream.Name, new())
                .Select(snapshot => $"{stream.Name} {stream.Name}/{snapshot.SequenceNumber}").ToListAsync());
        }

        IEnumerable<string> exported =
            from line in (await ExportAsync("order"))[1..^1]
            let record = JsonSerializer.Deserialize(line, JournalJson.Default.JournalRecord)!
            select $"{record.Stream} {Encoding.UTF8.GetString(record.Data.GetValueOrDefault().Span)}";

        Assert.Equal(1901, expected.Count);
        Assert.Equal(expected, exported);

        Task SaveAsync(string id, int number) =>
            streams.SaveSnapshotAsync(id, new(number, 0, Encoding.UTF8.GetBytes($"{id}/{number}")));
    }

    private static string? StreamOf(string line) =>
        JsonSerializer.Deserialize(line, JournalJson.Default.JournalRecord)!.Stream;

    // The id "a" with nine events, and snapshots at 0, 3, 6 and 8.
    private async Task<IEventStreams> WithSnapshotsAsync(string journal)
    {
        IEventStreams streams = cluster.Database.Streams(journal);
        await streams.AppendAsync(new("a", [.. Enumerable.Range(1, 9).Select(i => new StreamEvent(i, default))]));
        foreach (int number in (int[])[0, 3, 6, 8])
        {
            await streams.SaveSnapshotAsync("a", new(number, Noon, Bytes(number)));
        }

        return streams;
    }

    private Task<CommandRun> RunAsync(string journal, string line) =>
        cluster.RunAsync(["journal", .. line.Split(' '), "--journal", journal]);

    private async Task<string> OutputAsync(string journal, string line)
    {
        CommandRun run = await RunAsync(journal, line);
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        return run.Output;
    }

    private async Task<string[]> ExportAsync(string journal) =>
        Encoding.UTF8.GetString((await RunAsync(journal, "export")).Bytes.ToArray()).Split('\n')[..^1];

    private async Task<CommandRun> AnswerAsync(string answer, string[] arguments)
    {
        CommandRun run = cluster.Command();
        (run.Input, run.IsInputInteractive) = (answer, true);
        await run.RunAsync(arguments);
        return run;
    }
}
