using System.Collections.Concurrent;
using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Import;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class ImporterTests
{
    private static readonly RetryPolicy Retry = new(5);

    private readonly FakeCluster _client = new();
    private readonly ConcurrentQueue<TimeSpan> _pauses = new();

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(256)]
    [Trait("Speed", "Slow")]
    public async Task Run_AllGoesWell_WritesEveryRecord(int concurrency)
    {
        var summary = await RunAsync(string.Concat(Enumerable.Range(0, 1000).Select(i => $"k{i};v{i}\n")), concurrency);

        Assert.Equal(1000, summary.Written);
        Assert.Equal(0, summary.Retries);
        Assert.Equal(1000, _client.Count);
        Assert.Equal("k7;v7", _client.ValueOf("k7"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Run_SameKeyTwice_LastLineWins()
    {
        var text = string.Concat(Enumerable.Range(0, 500).Select(i => $"same;{i}\nother{i % 7};{i}\n"));
        await RunAsync(text, 64);

        Assert.Equal("same;499", _client.ValueOf("same"));
        Assert.Equal("other2;499", _client.ValueOf("other2"));
    }

    [Theory]
    [InlineData(GrpcStatusCode.Unavailable, "etcdserver: request timed out, leader transfer took too long")]
    [InlineData(GrpcStatusCode.Unavailable, "etcdserver: request timed out, possibly due to previous leader failure")]
    [InlineData(GrpcStatusCode.ResourceExhausted, "etcdserver: too many requests")]
    public async Task Run_TransientFailures_AreRetriedWithGrowingPauses(GrpcStatusCode code, string detail)
    {
        _client.FailAttempt = attempt => attempt <= 4 ? new GrpcStatus(code, detail) : null;
        var summary = await RunAsync("a;1\n", 1);

        Assert.Equal(1, summary.Written);
        Assert.Equal(4, summary.Retries);
        Assert.Equal(4, _pauses.Count);
        Assert.All(_pauses, (pause, i) => Assert.InRange(pause.TotalMilliseconds, 5 << i, 10 << i));
        Assert.Equal("a;1", _client.ValueOf("a"));
    }

    [Fact]
    public async Task Run_FailureThatStays_StopsAndNamesTheLine()
    {
        _client.Status = null;
        var failure = await Assert.ThrowsAsync<CommandException>(() => RunAsync("a;1\nb;2\n", 1));

        Assert.Equal(ExitCode.Unavailable, failure.ExitCode);
        Assert.Equal(
            "line 1 could not be written after 5 attempts: 127.0.0.1:2379: connection refused", failure.Message);
        Assert.Equal(4, _pauses.Count);
    }

    [Fact]
    public async Task Run_RefusedRecord_IsNotRetried()
    {
        _client.FailAttempt = _ => EtcdErrors.EmptyKey;
        var text = string.Concat(Enumerable.Range(0, 5000).Select(i => $"k{i};v\n"));
        var failure = await Assert.ThrowsAsync<CommandException>(() => RunAsync(text, 4));

        Assert.Equal(ExitCode.Failed, failure.ExitCode);
        Assert.EndsWith(
            "written: 127.0.0.1:2379: etcdserver: key is not provided", failure.Message, StringComparison.Ordinal);
        Assert.Empty(_pauses);
        Assert.InRange(_client.Attempts, 1, 4);
    }

    [Fact]
    public async Task Run_RecordsThatAreTooLarge_AreBadLinesAndTheOthersAreWritten()
    {
        _client.FailAttempt = attempt => attempt > 1 ? EtcdErrors.RequestTooLarge : null;
        var summary = await RunAsync("a;1\nb;22\n;x\nc;3\n", 1);
        Assert.Equal((1, 0, 3), (summary.Written, summary.Retries, summary.BadLineCount));
        Assert.Equal([2, 3, 4], summary.FirstBadLines.Select(bad => bad.LineNumber));
        Assert.Equal(
            "a key of 1 bytes with a value of 4 bytes exceeds the cluster's limits", summary.FirstBadLines[0].Problem);

        summary = await RunAsync(string.Concat(Enumerable.Range(0, 100).Select(i => $"k{i};v\n")), 8);
        Assert.Equal(100, summary.BadLineCount);
        Assert.Equal(
            Enumerable.Range(1, Importer.MaxBadLinesKept), summary.FirstBadLines.Select(bad => (int)bad.LineNumber));
        Assert.Empty(_pauses);
    }

    [Fact]
    public async Task Run_Cancelled_Throws()
    {
        using var stopping = new CancellationTokenSource();
        _client.FailAttempt = _ =>
        {
            stopping.Cancel();
            return null;
        };
        var text = string.Concat(Enumerable.Range(0, 5000).Select(i => $"k{i};v\n"));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => RunAsync(text, 2, stopping.Token));
        Assert.InRange(_client.Count, 0, 100);
    }

    [Fact]
    public void DefaultRetry_GivesAnElectionHalfAMinute()
    {
        var total = Enumerable.Range(1, RetryPolicy.Default.MaxAttempts - 1)
            .Sum(failures => HarmonyDB.Client.Backoff.After(failures).TotalSeconds);

        Assert.InRange(total, 20, 40);
    }

    private Task<ImportSummary> RunAsync(string text, int concurrency, CancellationToken cancellationToken = default)
    {
        var importer = new Importer(_client.Connect(), concurrency, Retry, PauseAsync);
        var warnings = new ImportWarnings(_ => { });
        var source = new ImportSource(() => new MemoryStream(Encoding.UTF8.GetBytes(text)), new(), warnings);
        return importer.RunAsync(source, warnings, Report, cancellationToken);
    }

    private Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken)
    {
        _pauses.Enqueue(pause);
        return Task.CompletedTask;
    }

    private void Report(TransferProgress progress) => Assert.True(progress.Bytes >= 0);
}
