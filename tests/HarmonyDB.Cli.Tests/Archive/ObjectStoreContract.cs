using System.Collections.Concurrent;
using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>What a store behind HTTP must also do.</summary>
public abstract class ObjectStoreContract : ArchiveStoreContract
{
    /// <summary>The real server's scheme, host and port.</summary>
    protected abstract string Origin { get; }

    [SkippableTheory]
    [InlineData(408, true, "Try again")]
    [InlineData(429, true, "Try again")]
    [InlineData(503, true, "Try again")]
    [InlineData(401, false, "credentials")]
    [InlineData(501, false, "If-None-Match")]
    public async Task Status_DecidesWhetherAFailureIsTransient(int status, bool isTransient, string remedy)
    {
        using var mock = new MockStore(_ => MockStore.Error(status, "Code"));
        await AssertAllFailAsync(OpenAt(mock.Endpoint), remedy, isTransient);
        Assert.InRange(mock.Requests.Count, 4, 8);
    }

    [SkippableFact]
    public async Task NetworkFailure_IsTransient_UnlessTlsFails()
    {
        using var gateway = new MockStore(_ => MockStore.Response(502, "<html><hr>hush</html>"));
        using var closing = new MockStore(_ => "");
        using var clearText = new MockStore(new Uri(Server("HARMONY_TEST_S3")));
        await Task.WhenAll(
            AssertAllFailAsync(OpenAt(gateway.Endpoint), "", isTransient: true),
            AssertAllFailAsync(OpenAt(closing.Endpoint), "network", isTransient: true),
            AssertAllFailAsync(OpenAt($"http://{Node.Address(0)}"), "unreachable", isTransient: true),
            AssertAllFailAsync(OpenAt(clearText.Endpoint.Replace("http:", "https:")), "TLS", isTransient: false));
    }

    [SkippableFact]
    public async Task Body_ThatBreaksOff_IsTransient()
    {
        using var mock = new MockStore(_ => Unfinished(200));
        IArchiveStore store = OpenAt(mock.Endpoint);
        await AssertFailsAsync(store.ReadAsync("a", default), "network", isTransient: true);
        await AssertFailsAsync(NamesAsync(store, ""), "network", isTransient: true);
    }

    [SkippableTheory]
    [InlineData(200)]
    [InlineData(403)]
    [InlineData(503)]
    public async Task Body_ThatStalls_IsCancelled_AndItsConnectionClosed(int status)
    {
        using var mock = new MockStore(_ => Unfinished(status), stalls: true);
        using var deadline = new CancellationTokenSource();
        IArchiveStore store = OpenAt(mock.Endpoint);
        Task[] reads = [store.ReadAsync("a", deadline.Token), store.ListAsync("", deadline.Token).AnyAsync().AsTask()];
        await Poll.UntilAsync("both requests have arrived", () => mock.Requests.Count >= 2);
        deadline.CancelAfter(200);

        await Assert.AllAsync(
            reads,
            read => Assert.ThrowsAnyAsync<OperationCanceledException>(() => read.WaitAsync(RealCluster.Timeout)));
        await Poll.UntilAsync("the connections are closed", () => mock.Connections == 0);
    }

    /// <summary>Runs the program with responses in pieces, and restarts it with thousands of objects.</summary>
    /// <param name="environmentOf">The program's variables, for the origin at which it finds the store.</param>
    protected async Task AssertProgramArchivesAsync(Func<string, Dictionary<string, string?>> environmentOf)
    {
        await CreateBucketAsync();
        Node.Url = UrlOf("shop");
        using var relay = new MockStore(new Uri(Origin));
        IArchiveStore store = OpenAt(Origin);
        await RunProgramAsync(relay.Endpoint, environmentOf(relay.Endpoint), () => PutAsync("key1", relay, "/1/base/"));

        // A node lists these when it probes the store.
        await Parallel.ForAsync(
            0,
            2001,
            new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (number, token) => await store.CreateAsync($"scratch/{number:x16}", new byte[1], token));
        using var later = new MockStore(new Uri(Origin));
        await RunProgramAsync(later.Endpoint, environmentOf(later.Endpoint), () => PutAsync("key2", later, "/1/log/"));
        Assert.True(later.RelayedBytes > 2000 * 100, "The node did not list the objects.");
        Assert.StartsWith("2 keys", await Node.OutputAsync("verify"));
    }

    /// <summary>The store that a URL gives, at another server.</summary>
    protected abstract IArchiveStore OpenAt(string origin);

    // In its own process, because harmony start changes how the process's sockets work.
    protected async Task RunProgramAsync(string origin, Dictionary<string, string?> environment, Func<Task> meanwhile)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows cannot send SIGTERM.");
        await File.WriteAllTextAsync(Node.PathOf("node.conf"), $$"""
            harmony {
              name = n0, data-dir = {{HoconPath.Quote(Node.PathOf("data"))}}, server.listen = "{{Node.Address(2)}}"
              limits.request-timeout = 30s
              cluster.members = [{ name = n0, raft-address = "{{Node.Address(0)}}" }]
              archive { url = "{{UrlOf("shop").Replace(Origin, origin)}}", keys = ["{{Node.Key}}"] }
            }
            """);
        var log = new ConcurrentQueue<string>();
        string program = Path.Combine(AppContext.BaseDirectory, "harmony.dll");
        using var node = new ChildProcess(
            ["dotnet", program, "start", "--config", Node.PathOf("node.conf")],
            new ChildProcessOptions { OnLine = log.Enqueue, Environment = environment });
        await Poll.UntilAsync("it listens", () => !node.IsRunning || log.Any(line => line.Contains("Ctrl+C")));

        Exception? failure = await Record.ExceptionAsync(meanwhile);
        Assert.True(failure is null, $"{failure?.Message}\n{string.Join('\n', log)}");
        node.Signal("TERM");
        Assert.Equal(0, await node.EndedAsync().WaitAsync(RealCluster.Timeout));
    }

    protected static string Unfinished(int status) =>
        MockStore.Response(status, "<Result>".PadRight(1000), $"ETag: \"{Guid.Empty:n}\"\r\n")[..^990];

    private async Task PutAsync(string key, MockStore relay, string awaitedUpload)
    {
        using var http = new HttpClient { Timeout = RealCluster.Timeout };
        using var put = new StringContent($$"""{"key": "{{key}}"}""");
        (await http.PostAsync($"http://{Node.Address(2)}/v3/kv/put", put)).EnsureSuccessStatusCode();
        await Poll.UntilAsync(
            $"it uploads to {awaitedUpload}", () => relay.Requests.Any(line => line.Contains(awaitedUpload)));
        await http.GetStringAsync($"http://{Node.Address(2)}/livez");
    }
}
