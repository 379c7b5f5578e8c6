using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Fixtures.BankAssertions;
using static HarmonyDB.Fixtures.ReleasedRepairs;
using static HarmonyDB.Fixtures.RepairAssertions;

namespace HarmonyDB.Cli.Tests;

/// <summary>The exports of format 2 and the undo files that <c>tests/Fixtures/RELEASE/make.sh</c> wrote.</summary>
public sealed partial class JournalTests
{
    [Theory]
    [InlineData("0.9.0", 8)]
    [InlineData("0.10.0", 9)]
    public async Task ReleasedExport_IsImportedWithItsRepairs_AndItsRewritesContinue(string release, int clusterVersion)
    {
        string journal = $"released-export-{release}";
        using var folder = new TemporaryFolder();

        await ImportReleasedAsync(folder, release, journal);

        await AssertEventsAsync(cluster.Database.Streams(journal));
        await AssertRecordsAsync(new JournalRepairs(cluster.Database, journal), clusterVersion);
        await AssertRewritesContinueAsync(_client, journal);
    }

    [Fact]
    public async Task ReleasedExport_OfAJournalWithRules_IsImportedWithItsCommitsAndRepairs()
    {
        const string Bank = "released-bank";
        using var folder = new TemporaryFolder();

        await ImportReleasedAsync(folder, "0.10.0", Bank, "bank.jsonl");

        await AssertBankEventsAsync(cluster.Database.Streams(Bank));
        await AssertBankRepairsAsync(new JournalRepairs(cluster.Database, Bank));
    }

    [Theory]
    [InlineData("0.9.0")]
    [InlineData("0.10.0")]
    public async Task ReleasedUndoFile_RestoresThePayloadAndTheTags(string release)
    {
        string journal = $"released-undo-{release}";
        using var folder = new TemporaryFolder();
        await ImportReleasedAsync(folder, release, journal);
        string[] replace = ["journal", "replace", Order, "4", "--journal", journal, "--yes", "--no-undo-file"];

        CommandRun run = await cluster.RunAsync([.. replace, "--undo", folder.File("order.undo.jsonl")]);

        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        IEventStreams streams = cluster.Database.Streams(journal);
        Assert.Equal(["opened", "paid", "card 4111", "shipped"], await TextsAsync(streams, Order));
        Assert.Empty(await TextsAsync(streams, "masked"));
    }

    private async Task ImportReleasedAsync(
        TemporaryFolder folder, string release, string journal, string file = "journal.jsonl")
    {
        ReleasedArchive.Extract(release, folder.FullPath);
        string export = folder.File(file);
        Assert.Contains("\"format\":2", File.ReadLines(export).First(), StringComparison.Ordinal);

        CommandRun run = await cluster.RunAsync("journal", "import", export, "--journal", journal);

        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
    }
}
