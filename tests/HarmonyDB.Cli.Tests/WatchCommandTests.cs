using System.IO.Pipes;
using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class WatchCommandTests
{
    [Fact]
    public async Task Watch_ChangesThenCompaction_PrintsALineForEachAndTheOldestRevision()
    {
        var client = Client();
        var run = await CommandRun.OfAsync(client, "watch", "--prefix", "a", "--rev", "5");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.EndsWith("compacted; the oldest revision to watch from is 40\n", run.Error, StringComparison.Ordinal);
        Assert.Equal("PUT\ta1\tone\nDELETE\ta2\n", run.Output);
        var request = Assert.Single(client.WatchRequests);
        Assert.Equal((5L, "a", "b"), (
            request.StartRevision,
            Encoding.UTF8.GetString(request.Key.Span),
            Encoding.UTF8.GetString(request.RangeEnd.Span)));
    }

    [Fact]
    public async Task Watch_AsJson_PrintsADocumentForEachResponse()
    {
        var run = await CommandRun.OfAsync(Client(), "watch", "a1", "-w", "json");
        Assert.Equal(
            """
            {"header":{"cluster_id":"1","member_id":"2","revision":"6","raft_term":"3"},"events":[{"type":"PUT",
            "kv":{"key":"YTE=","value":"b25l","create_revision":"6","mod_revision":"6","version":"1","lease":"0"}},
            {"type":"DELETE",
            "kv":{"key":"YTI=","value":"","create_revision":"0","mod_revision":"6","version":"0","lease":"0"}}]}
            """.ReplaceLineEndings("") + "\n",
            run.Output);
    }

    [Fact]
    public async Task Watch_NobodyReadsItsOutputAnyMore_EndsAsOtherProgramsDo()
    {
        using var readerGone = new CancellationTokenSource();
        var client = Client();
        client.WatchLasts = true;
        var run = new CommandRun { ClientFor = _ => client, OutputReaderGone = readerGone.Token };
        var watching = run.RunAsync("watch", "a1");
        Assert.False(watching.IsCompleted);
        await readerGone.CancelAsync();
        await watching.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.Equal((ExitCode.OutputClosed, ""), (run.ExitCode, run.Error));
    }

    [SkippableFact]
    public async Task OutputReader_ClosesItsEndOfThePipe_IsGone()
    {
        if (OperatingSystem.IsWindows())
        {
            throw new SkipException("Needs Unix pipes.");
        }

        using var writer = new AnonymousPipeServerStream(PipeDirection.Out);
        var gone = OutputReader.Gone((int)writer.SafePipeHandle.DangerousGetHandle());
        Assert.False(gone.IsCancellationRequested);
        var told = new TaskCompletionSource();
        using var _ = gone.Register(told.SetResult);
        writer.DisposeLocalCopyOfClientHandle();
        await told.Task.WaitAsync(TimeSpan.FromSeconds(20));
    }

    [Theory]
    [InlineData("watch", "")]
    [InlineData("watch", "a", "--rev", "-1")]
    public async Task Watch_OfNothing_IsRefused(params string[] arguments) =>
        Assert.Equal(ExitCode.Usage, (await CommandRun.OfAsync(Client(), arguments)).ExitCode);

    private static FakeCluster Client()
    {
        var client = new FakeCluster();
        client.Watched.Add(new WatchResponse(Header(4), []) { IsCreated = true });
        client.Watched.Add(new WatchResponse(Header(6),
        [
            new WatchEvent(WatchEventType.Put, new KeyValue("a1"u8.ToArray(), "one"u8.ToArray(), 6, 6, 1, 0), null),
            new WatchEvent(WatchEventType.Delete, new KeyValue("a2"u8.ToArray(), default, 0, 6, 0, 0), null),
        ]));
        return client;
    }

    private static ResponseHeader Header(long revision) => new(1, 2, revision, 3);
}
