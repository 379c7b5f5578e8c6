using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>What an export carries besides events: rules, and the deleted events that projections need.</summary>
public sealed partial class JournalTests
{
    [Theory]
    [InlineData("adopt", "imported")]
    [InlineData("keep", "active")]
    [InlineData("omit", null)]
    public async Task Import_CarriesTheRulesThatWereEnforced(string choice, string? state)
    {
        string copy = $"rules-{choice}-copy";
        string[] file = await ExportWithRulesAsync($"rules-{choice}");
        string[] option = choice == "adopt" ? [] : ["--rules", choice];

        CommandRun run = await ImportLinesAsync(copy, file, option);
        CommandRun again = await ImportLinesAsync(copy, file, option);

        Assert.Equal((ExitCode.Success, ExitCode.Success), (run.ExitCode, again.ExitCode));
        Assert.Equal(state == "imported", again.Error.Contains("AdoptAsync(\"unique\")"));
        string rule = $$"""{"name":"unique","stream_prefix":"a","state":"{{state}}","min_version":2,"position":"0"}""";
        Assert.Equal(state is null ? "" : rule, (await OutputAsync(copy, "rules -w json")).Trim());
        IEventStreams streams = cluster.Database.Streams(copy);
        Exception? refusal = await Record.ExceptionAsync(() => streams.AppendAsync(new("a", [new(3, default)])));
        Assert.Equal(state is not null, refusal is JournalRuleException);
        Assert.True((await streams.AppendAsync(new("b", [new(1, default)]))).Succeeded);
    }

    [Fact]
    public async Task ImportedRule_SurvivesAnotherMove_AndIsActivatedByImportingAgain()
    {
        string[] file = await ExportWithRulesAsync("moved");
        await ImportLinesAsync("moved-1", file);

        await ImportLinesAsync("moved-2", await ExportAsync("moved-1"), "--rules", "keep");
        await ImportLinesAsync("moved-1", file, "--rules", "keep");

        Assert.Matches("unique +a +imported +2", await OutputAsync("moved-2", "rules"));
        Assert.Matches("unique +a +active +2", await OutputAsync("moved-1", "rules"));
    }

    [Theory]
    [InlineData("\"format\":3", "\"format\":1", "line 2: rules must follow the first line")]
    [InlineData("\"min_version\":2", "\"min_version\":0", "line 2: A rule's version is 1 or more")]
    [InlineData("\"stream_prefix\":\"a\"", "\"stream_prefix\":null", "line 2: a rule needs a name and a stream_prefix")]
    public async Task Import_OfAnInvalidRule_WritesNothing(string valid, string invalid, string error)
    {
        string journal = $"invalid-{valid[1..4]}";
        string[] file = await ExportWithRulesAsync(journal);

        CommandRun run = await ImportLinesAsync($"{journal}-copy", [.. file.Select(l => l.Replace(valid, invalid))]);

        Assert.Contains(error, run.Error, StringComparison.Ordinal);
        Assert.Equal(0, (await cluster.Database.Streams($"{journal}-copy").StatisticsAsync()).Position);
    }

    [Fact]
    public async Task Export_HasTheHeldEvents_WhichAnImportHoldsForTheSameProjection()
    {
        foreach (string journal in (string[])["held", "held-copy"])
        {
            string definition = $$"""{"kind":"read-model","journal":"{{journal}}"}""";
            await cluster.Database.PutAsync(
                Encoding.UTF8.GetBytes($"/harmony/projections/state/{journal}/1/checkpoint"),
                Encoding.UTF8.GetBytes($$"""{"definition":{{definition}},"cluster_id":"1","position":"1"}"""));
        }

        await (await WithCardAsync("held")).DeleteAsync("a", 2);

        await ImportLinesAsync("held-copy", await ExportAsync("held"));

        Assert.Equal("", await OutputAsync("held-copy", "events -w json"));
        Assert.Contains("projection held-copy, version 1: 1 deleted event", await OutputAsync("held-copy", "stats"));
        Assert.Contains(
            "held-copy, version 1: it keeps 1 deleted event", (await cluster.RunAsync(["projections", "list"])).Output);
        await new ProjectionCatalog(_client).DropAsync("held", 1);
        await new ProjectionCatalog(_client).DropAsync("held-copy", 1);
    }

    private async Task<string[]> ExportWithRulesAsync(string journal)
    {
        await WithCardAsync(journal);
        using var http = new HttpClient();
        foreach (string rule in (string[])
        [
            """{"name":"unique","stream_prefix":"a","min_version":2}""",
            """{"name":"retired","stream_prefix":"b","min_version":1,"state":"DROPPED"}""",
        ])
        {
            using var change =
                new StringContent($$"""{"journal":"{{journal}}", "rule_change": {"next": {{rule}} } }""");
            (await http.PostAsync(new Uri($"http://{cluster.Endpoint(0)}/v3/journal/commit"), change))
                .EnsureSuccessStatusCode();
        }

        return await ExportAsync(journal);
    }

    private async Task<CommandRun> ImportLinesAsync(string journal, string[] lines, params string[] options)
    {
        CommandRun run = cluster.Command();
        run.Input = string.Join('\n', lines);
        await run.RunAsync(["journal", "import", "-", "--journal", journal, .. options]);
        return run;
    }
}
