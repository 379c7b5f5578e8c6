using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Skips, replacements and their records.</summary>
public sealed partial class JournalTests
{
    private const string Card = """{"Card":"4111"}""";
    private const string Masked = "{\"Card\":\"\u2022\"}";

    [Fact]
    public async Task Skip_AsksFirst_AndIsShownRecordedAndUndone()
    {
        IEventStreams streams = await WithSnapshotsAsync("skip");
        string[] skip = ["journal", "skip", "a", "7", "--journal", "skip", "--reason", "bad\u001b build"];

        Assert.Contains("--reason", (await RunAsync("skip", "skip a 7 --yes")).Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.NotFound, (await RunAsync("skip", "skip a 10 --reason x --yes")).ExitCode);
        Assert.Contains("--snapshots delete", (await AnswerAsync("y\n", skip)).Error, StringComparison.Ordinal);
        skip = [.. skip, "--snapshots", "delete"];
        Assert.Equal(ExitCode.Usage, (await cluster.RunAsync(skip)).ExitCode);
        Assert.Equal(ExitCode.Failed, (await AnswerAsync("n\n", skip)).ExitCode);
        Assert.Equal(ExitCode.Failed, (await cluster.RunAsync([.. skip, "--yes", "--if-hash", "0"])).ExitCode);
        JsonElement tried = JsonElement.Parse((await cluster.RunAsync([.. skip, "--dry-run", "-w", "json"])).Output);
        Assert.Equal(9, (await streams.ReadAsync(new()).SingleAsync()).Count);

        CommandRun done = await AnswerAsync("y\n", [.. skip, "--if-hash", tried.GetProperty("hash").GetString()!]);

        Assert.Contains("skip event 7 of a (offset 7), and delete 1 snapshot.", done.Error, StringComparison.Ordinal);
        Assert.StartsWith("skipped event 7 of a (offset 7), and deleted 1", done.Output, StringComparison.Ordinal);
        Assert.Equal(8, (await streams.ReadAsync(new()).SingleAsync()).Count);
        Assert.StartsWith("nothing to do", (await cluster.RunAsync(skip)).Output, StringComparison.Ordinal);
        Assert.Contains("\tSKIPPED\t", await OutputAsync("skip", "events a --after 6"), StringComparison.Ordinal);
        Assert.Equal(2, (await OutputAsync("skip", "events -w json")).Split("\"skipped\":true").Length);

        await OutputAsync("skip", "unskip a 7 --yes");
        Assert.Equal(9, (await streams.ReadAsync(new()).SingleAsync()).Count);
        string records = await OutputAsync("skip", "repairs");
        Assert.Matches(@"(?s) skip +a +7 +7 .* build.*deleted 1 snapshot.* unskip +a +7 +7 .*undo a skip", records);
        Assert.DoesNotContain('\u001b', records);
    }

    [Theory]
    [InlineData("utf-8", false)]
    [InlineData("utf-8", true)]
    [InlineData("utf-16", true)]
    [InlineData("utf-16BE", true)]
    public async Task Replace_TakesJsonAsEditorsSaveIt_AndItsUndoFileRestoresTheEvent(string name, bool hasMark)
    {
        using var folder = new TemporaryFolder();
        (string journal, string file, string undo) = ($"replace-{name}-{hasMark}", folder.File("f"), folder.File("u"));
        IEventStreams streams = await WithCardAsync(journal);
        List<string> before = await EventsAsync(streams, new());
        Encoding encoding = Encoding.GetEncoding(name);
        await File.WriteAllBytesAsync(file, [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(Masked)]);
        string[] replace = ["journal", "replace", "a", "1", "--journal", journal, "--yes"];

        CommandRun run = await cluster.RunAsync(
            [.. replace, "--file", file, "--undo-file", undo, "--manifest", "v2", "--tag", "new", "--reason", "mask"]);

        Assert.Contains(undo, run.Output, StringComparison.Ordinal);
        Assert.Equal(Masked, Encoding.UTF8.GetString((await RunAsync(journal, "payload a 1")).Bytes.ToArray()));
        var stored = StoredPayload.Decode((await streams.ReadAsync(new() { Tag = "new" }).SingleAsync())[0].Data);
        Assert.Equal(new StoredPayload(1, "v2", stored.Bytes, "adapter", "w"), stored);
        Assert.Equal("", (await cluster.RunAsync([.. replace, "--undo", undo, "--no-undo-file"])).Error);
        Assert.Equal(before, await EventsAsync(streams, new()));
        replace[3] = "2";
        Assert.Contains("another event", (await cluster.RunAsync([.. replace, "--undo", undo])).Error);
    }

    [Theory]
    [InlineData("--file - --no-undo-file", "is not valid JSON at line 1")]
    [InlineData("--no-undo-file", "nothing to replace")]
    [InlineData("--tag a --no-tags", "exclude each other")]
    [InlineData("--manifest m --keeps-meaning --snapshots delete", "cannot delete")]
    [InlineData("--manifest m --undo-file missing/folder/file", "does not exist")]
    public async Task Replace_WithBadInput_ChangesNothing(string options, string problem)
    {
        string journal = $"bad-replace-{problem.Length}-{options.Length}";
        IEventStreams streams = await WithCardAsync(journal);
        List<string> before = await EventsAsync(streams, new());

        CommandRun run = await AnswerAsync(
            Card[..^1], $"journal replace a 1 --journal {journal} --yes --reason r {options}".Split(' '));

        Assert.Contains(problem, run.Error, StringComparison.Ordinal);
        Assert.Equal(before, await EventsAsync(streams, new()));
    }

    [Theory]
    [InlineData("""{"$type":"Paid","Amount":2}""", ExitCode.Success)]
    [InlineData("""{ "$id": "1", "$type": "Paid" }""", ExitCode.Success)]
    [InlineData("""{"Amount":2,"$type":"Paid"}""", ExitCode.Usage)]
    [InlineData("""{"$id":"1"}""", ExitCode.Usage)]
    public async Task Replace_OfTypedJson_NeedsTheTypeFirst(string json, int exitCode)
    {
        string journal = $"typed-{json.Length}-{exitCode}";
        byte[] old = new StoredPayload(1, "", """{"$id":"1","$type":"Paid"}"""u8.ToArray()).Encode();
        await cluster.Database.Streams(journal).AppendAsync(new("a", [new(1, old)]));

        CommandRun run = await AnswerAsync(
            json, $"journal replace a 1 --journal {journal} --yes --reason r --file - --no-undo-file".Split(' '));

        Assert.Equal(exitCode, run.ExitCode);
    }

    [Fact]
    public async Task Replace_LargerThanARequest_IsUploaded()
    {
        await WithCardAsync("large-replace");
        var repairs = new JournalRepairs(_client, "large-replace");
        byte[] data = Bytes(3 << 20);

        await repairs.ReplaceAsync((await repairs.ReadAsync("a", 1))!, new(data), new("large"));

        Assert.Equal(Hash(data), Hash((await repairs.ReadAsync("a", 1))!.Data));
    }

    [Fact]
    public async Task Export_OfARepairedJournal_HasFormat2_AndItsImportKeepsTheRepairs()
    {
        await WithCardAsync("repaired");
        Assert.Contains("\"format\":1", (await ExportAsync("repaired"))[0], StringComparison.Ordinal);
        await OutputAsync("repaired", "skip a 1 --reason first --yes");
        await OutputAsync("repaired", "replace a 2 --no-tags --reason second --yes --no-undo-file");
        string[] export = await ExportAsync("repaired");
        string[] import = ["journal", "import", "-", "--journal", "repaired-copy"];

        Assert.Contains("need format 2", (await AnswerAsync(Text(export, format: 1), import)).Error);
        Assert.Equal(ExitCode.Usage, (await AnswerAsync(Text(export[..^2], format: 2), import)).ExitCode);
        Assert.Equal(ExitCode.Success, (await AnswerAsync(Text(export, format: 2), import)).ExitCode);

        Assert.Equal(export, await ExportAsync("repaired-copy"));
        Assert.Equal(await OutputAsync("repaired", "repairs"), await OutputAsync("repaired-copy", "repairs"));
        IEventStreams copy = cluster.Database.Streams("repaired-copy");
        Assert.Equal(2, (await copy.ReadAsync(new()).SingleAsync()).Single().Position);

        static string Text(string[] lines, int format) =>
            string.Join('\n', lines).Replace("\"format\":2", $"\"format\":{format}", StringComparison.Ordinal) + "\n";
    }

    [Theory]
    [InlineData("{\"Card\":\"41", "utf-16", Masked, Masked)]
    [InlineData("\ufeff" + Card, "utf-8", Masked, "\ufeff" + Masked)]
    [InlineData("{\"a\":NaN}\n{}", "utf-16", "{\"b\":NaN}\n{}", "{\"b\":NaN}\n{}")]
    [InlineData("\n{\"\u0002ab", "us-ascii", "\n{\"\u0002cd", "\n{\"\u0002cd")]
    [InlineData("{\"Card\":\"41", "utf-8", "{\"Card\":1,}", null)]
    [InlineData("{\"Card\":\"41", "utf-8", "", null)]
    [InlineData("{\"$type\":\"Paid\",", "utf-8", Masked, null)]
    [InlineData("[INFO] text", "utf-16", "[WARN] text", "[WARN] text")]
    [InlineData("\0binary", "utf-16", Masked, Masked)]
    public async Task Replace_OfABrokenPayload_ConvertsAndChecksTheFile(
        string old, string encodingName, string text, string? stored)
    {
        using var folder = new TemporaryFolder();
        (string journal, string file) = ($"broken-{Guid.NewGuid():N}", folder.File("f"));
        await WithCardAsync(journal, old, serializer: 77);
        Encoding encoding = Encoding.GetEncoding(encodingName);
        await File.WriteAllBytesAsync(file, [.. encoding.GetPreamble(), .. encoding.GetBytes(text)]);

        CommandRun run = await RunAsync(journal, $"replace a 1 --yes --reason r --no-undo-file --file {file}");

        Assert.Equal(stored is null ? ExitCode.Usage : ExitCode.Success, run.ExitCode);
        Assert.Equal(Encoding.UTF8.GetBytes(stored ?? old), (await RunAsync(journal, "payload a 1")).Bytes.ToArray());
    }

    [Fact]
    public async Task Undo_TakesBackOnlyItsOwnReplacement()
    {
        using var folder = new TemporaryFolder();
        string file = folder.File("undo");
        await WithCardAsync("undo");
        await OutputAsync("undo", $"replace a 1 --tag late --reason r --yes --undo-file {file}");
        await AnswerAsync(
            Masked, "journal replace a 1 --journal undo --file - --reason r --yes --no-undo-file".Split(' '));
        string undo = $"replace a 1 --undo {file} --yes --no-undo-file";

        CommandRun refused = await RunAsync("undo", undo);

        Assert.Equal(ExitCode.Failed, refused.ExitCode);
        Assert.Contains("--force", refused.Error, StringComparison.Ordinal);
        Assert.StartsWith("replaced", await OutputAsync("undo", $"{undo} --force"), StringComparison.Ordinal);
        Assert.StartsWith("nothing to do", await OutputAsync("undo", undo), StringComparison.Ordinal);
        Assert.True(OperatingSystem.IsWindows()
            || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    [Fact]
    public async Task Skip_WithASecondChoiceForSnapshots_DeletesThem()
    {
        await WithSnapshotsAsync("second");
        await OutputAsync("second", "skip a 7 --reason r --yes --snapshots keep");

        string output = await OutputAsync("second", "skip a 7 --reason r --yes --snapshots delete");

        Assert.StartsWith("deleted 1 snapshot with event 7 of a (offset 7)", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Projection_ThatHasPassedTheEvent_IsNamedUntilItIsDismissed()
    {
        await WithCardAsync("passed");
        await cluster.Database.PutAsync(new(
            "/harmony/projections/state/passed/3/checkpoint"u8.ToArray(),
            """{"definition":{"kind":"read-model","journal":"passed"},"cluster_id":"7","position":"2"}"""u8.ToArray()));
        const string Named = "the projection passed has passed the event";
        const string Skip = "skip a 1 --reason r --yes";

        Assert.Contains(Named, await OutputAsync("passed", $"{Skip} --dry-run"), StringComparison.Ordinal);
        Assert.Contains(Named, await OutputAsync("passed", Skip), StringComparison.Ordinal);
        Assert.Matches($"^nothing to do.*\n{Named}", await OutputAsync("passed", Skip));
        Assert.Matches("1 repaired event.*dismiss passed 3", (await cluster.RunAsync("projections", "list")).Output);

        Assert.Equal(ExitCode.Success, (await cluster.RunAsync("projections", "dismiss", "passed")).ExitCode);
        Assert.DoesNotContain(Named, await OutputAsync("passed", Skip), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rule_IsListed_StopsARepair_AndIsDropped()
    {
        await WithCardAsync("ruled");
        Assert.Equal("", await OutputAsync("ruled", "rules"));
        using var http = new HttpClient();
        using var rule = new StringContent(
            """{"journal":"ruled","rule_change":{"next":{"name":"unique","stream_prefix":"a","min_version":2}}}""");
        (await http.PostAsync(new Uri($"http://{cluster.Endpoint(0)}/v3/journal/commit"), rule))
            .EnsureSuccessStatusCode();
        Assert.Matches("unique +a +active +2", await OutputAsync("ruled", "rules"));

        string refusal = (await RunAsync("ruled", "skip a 2 --reason x --yes")).Error;
        Assert.Matches("The rule \"unique\" has seen this event.*--ignore-rules", refusal);
        await OutputAsync("ruled", "skip a 2 --reason x --yes --ignore-rules");
        Assert.Contains("ignored a rule", await OutputAsync("ruled", "repairs"));

        Assert.Equal(ExitCode.NotFound, (await RunAsync("ruled", "drop-rule other --yes")).ExitCode);
        Assert.Equal("would drop the rule unique\n", await OutputAsync("ruled", "drop-rule unique --dry-run"));
        await OutputAsync("ruled", "drop-rule unique --yes");
        Assert.Matches("dropped +2 +through offset 3 of 3", await OutputAsync("ruled", "rules"));
        await OutputAsync("ruled", "drop-rule unique --forget --yes");
        Assert.Equal("", await OutputAsync("ruled", "rules -w json"));
    }

    [Fact]
    public async Task ForgetRewrite_FreesTheName_AndKeepsTheRecord()
    {
        await WithCardAsync("forget");
        await new JournalRepairs(cluster.Database, "forget").RewriteAsync("empty", null, _ => new(default), new("r"));
        Assert.Contains("empty: 2 events to offset 2, finished", await OutputAsync("forget", "repairs"));

        Assert.Equal("forgot the rewrite empty\n", await OutputAsync("forget", "forget-rewrite empty --yes"));

        Assert.Equal(ExitCode.NotFound, (await RunAsync("forget", "forget-rewrite empty --yes")).ExitCode);
        Assert.Contains("a forgotten rewrite: 2 events", await OutputAsync("forget", "repairs"));
    }

    [Fact]
    public async Task Export_OfSomeIds_HasTheRecordsOfAllRewrites()
    {
        IEventStreams streams = await WithCardAsync("some");
        await streams.AppendAsync(new("b", [new(1, new byte[] { 1 })]));
        await new JournalRepairs(cluster.Database, "some").RewriteAsync("empty", null, _ => new(default), new("r"));

        string export = Encoding.UTF8.GetString((await RunAsync("some", "export --stream b")).Bytes.ToArray());

        Assert.Contains("\"rewrite\":\"empty\"", export, StringComparison.Ordinal);
        Assert.DoesNotContain("\"stream\":\"a\"", export, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DeleteSnapshots_ChecksAgainAfterItsQuestion()
    {
        IEventStreams streams = await WithSnapshotsAsync("asked");

        CommandRun run =
            await AnswerAfterAsync(() => streams.DeleteAsync("a", 8), "delete-snapshots a --journal asked");

        Assert.Contains("could not recover its state", run.Error, StringComparison.Ordinal);
        Assert.Equal(4, await streams.ListSnapshotsAsync("a", new()).CountAsync());
    }

    [Fact]
    public async Task Purge_AsksAgain_IfTheActorHasWrittenDuringItsQuestion()
    {
        IEventStreams streams = await WithSnapshotsAsync("busy");

        CommandRun run =
            await AnswerAfterAsync(() => streams.AppendAsync(new("a", [new(10, default)])), "purge a --journal busy");

        Assert.Contains("its events 1 to 10", run.Error, StringComparison.Ordinal);
        Assert.Equal(10, (await streams.GetAsync("a")).HighestSequenceNumber);
    }

    // Answers the first question with yes, once something else has happened.
    private async Task<CommandRun> AnswerAfterAsync(Func<Task> meanwhile, string line)
    {
        CommandRun run = cluster.Command();
        (run.ByteInput, run.IsInputInteractive) = (new LateAnswer(meanwhile), true);
        await run.RunAsync(["journal", .. line.Split(' ')]);
        return run;
    }

    private async Task<IEventStreams> WithCardAsync(string journal, string payload = Card, int serializer = 1)
    {
        IEventStreams streams = cluster.Database.Streams(journal);
        byte[] data = new StoredPayload(serializer, "", Encoding.UTF8.GetBytes(payload), "adapter", "w").Encode();
        StreamEvent first = new(1, data) { Tags = ["old"], Timestamp = 1 };
        await streams.AppendAsync(new("a", [first, first with { SequenceNumber = 2 }]));
        return streams;
    }

    private sealed class LateAnswer(Func<Task> meanwhile) : MemoryStream
    {
        private int _read;

        public override int ReadByte()
        {
            if (_read == 0)
            {
                meanwhile().GetAwaiter().GetResult();
            }

            return _read++ == 0 ? 'y' : -1;
        }
    }
}
