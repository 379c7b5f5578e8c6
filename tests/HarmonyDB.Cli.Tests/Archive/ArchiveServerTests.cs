using System.Text.Json.Nodes;
using HarmonyDB.Archive;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Server;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class ArchiveServerTests : IDisposable
{
    private readonly ArchivedNode _node = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        _http.Dispose();
        _node.Dispose();
    }

    [Theory]
    [InlineData("mark s3://backups/shop", "takes no URL")]
    [InlineData("mark archive name", "takes no URL")]
    [InlineData("base s3://backups/shop", "takes no URL")]
    [InlineData("status", "URL, or --config")]
    [InlineData("status --config missing.conf", "missing.conf")]
    public async Task WrongCommandLine_IsExplained(string line, string text) =>
        Assert.Contains(text, (await RunAsync(ExitCode.Usage, ["archive", .. line.Split(' ')])).Error);

    [Fact]
    public async Task MarkedState_IsRestoredWithTheNodesConfiguration()
    {
        string config = $"--config={_node.PathOf("n0.conf")}";
        await File.WriteAllTextAsync(_node.PathOf("n0.conf"), _node.Hocon("n0", members: 2));
        await using (HarmonyNode old = await _node.StartAsync("old"))
        {
            await old.Database.WithTimeout(RealCluster.Timeout).PutAsync(new PutRequest("k"u8.ToArray(), default));
            Assert.StartsWith("mark m at index", (await AskAsync(old, 0, "archive mark m")).Output);
            Assert.Contains("1 to 200", (await AskAsync(old, ExitCode.Failed, "archive mark ")).Error);
            await AskAsync(old, 0, "del k");
            Assert.Matches("\"bytes\":\"[1-9]", (await AskAsync(old, 0, "archive base -w json")).Output);
        }

        Assert.Contains("s ago", (await RunAsync(0, "archive", "status", config, "--max-age=2h")).Output);
        Assert.Contains("older", (await _node.RunAsync(ExitCode.Failed, "status", "--max-age=0.001ms")).Error);
        await RunAsync(0, "archive", "prune", config);

        Assert.Contains("--config", (await _node.RunAsync(0, "restore", "--data-dir", _node.PathOf("plain"))).Error);
        var refusal = await Assert.ThrowsAsync<DataFolderException>(() => _node.StartAsync("plain"));
        Assert.Contains("restore --config", refusal.Message);

        await RunAsync(0, "archive", "restore", config, "--name=n1", "--data-dir", _node.PathOf("a #copy"));
        await (await _node.StartAsync("a #copy", 1, members: 2)).DisposeAsync();

        await RunAsync(0, "archive", "restore", config, "--mark=m", "--take-over", "--force");
        await using HarmonyNode first = await _node.StartAsync("n0", 0, members: 2);
        await using HarmonyNode second = await _node.StartAsync("n1", 1, members: 2);
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(async () =>
            Assert.Equal(1, (await second.Database.RangeAsync(new RangeRequest("k"u8.ToArray()))).Count)) is null);
    }

    [Fact]
    public async Task DamageBeforeTheNewestBase_IsAWarning()
    {
        string[] oldParts;
        await using (HarmonyNode node = await _node.StartAsync("n0"))
        {
            await node.Database.WithTimeout(RealCluster.Timeout).MarkArchiveAsync("based");
            oldParts = Directory.GetDirectories(_node.Url, "part", SearchOption.AllDirectories)
                .SelectMany(parts => Directory.GetFiles(parts, "*", SearchOption.AllDirectories)).ToArray();
            await AskAsync(node, 0, "archive base");
        }

        Array.ForEach(oldParts, File.Delete);
        CommandRun status = await _node.RunAsync(0, "status", "-w", "json");
        Assert.StartsWith("warning: ", status.Error);
        Assert.Contains("\"healthy\":true", status.Output);
    }

    [Fact]
    public async Task Options_ReplaceTheConfigurationsUrlAndKeyFile()
    {
        (string config, string keys) = (_node.PathOf("n0.conf"), _node.PathOf("keys"));
        await File.WriteAllTextAsync(config, _node.Hocon("n0") + "\nharmony.archive { url = gone, key-file = gone }");
        await File.WriteAllTextAsync(keys, ArchiveOptions.NewKey());
        await RunAsync(ExitCode.Usage, "archive", "status", _node.Url, "-c", config);
        await RunAsync(ExitCode.NotFound, "archive", "status", _node.Url, "-c", config, "--key-file", keys);
    }

    [Fact]
    public async Task MemberWithoutArchive_NamesTheSetting()
    {
        _node.Url = "";
        await using HarmonyNode node = await _node.StartAsync("n0");
        await node.Database.WithTimeout(RealCluster.Timeout).PutAsync(new PutRequest("k"u8.ToArray(), default));
        Assert.Contains("harmony.archive.url", (await AskAsync(node, ExitCode.Failed, "archive mark m")).Error);
        Assert.Contains("harmony.archive.url", (await AskAsync(node, ExitCode.Failed, "archive base")).Error);
    }

    [Fact]
    public async Task WithAuth_TheLocationNeedsALogin_AndTheCommandsNeedRoot()
    {
        // A new database would wait for the archive.
        _node.Url = "";
        await using (HarmonyNode earlier = await _node.StartAsync("n0"))
        {
            await earlier.Database.WithTimeout(RealCluster.Timeout).AlarmsAsync();
        }

        _node.Url = _node.PathOf("secret-place");
        await using HarmonyNode node = await _node.StartAsync("n0");
        await UntilHealthHasAsync(node, "secret-place");
        const string Reader = """{"name":"reader","password":"p"}""";
        await FetchAsync(node, "/v3/auth/user/add", Reader);
        await FetchAsync(node, "/v3/auth/user/add", """{"name":"root","password":"p"}""");
        await FetchAsync(node, "/v3/auth/role/add", """{"name":"root"}""");
        await FetchAsync(node, "/v3/auth/user/grant", """{"user":"root","role":"root"}""");
        await FetchAsync(node, "/v3/auth/enable", "{}");

        await AssertHiddenAsync(node);
        Assert.Contains("needs attention", await FetchAsync(node, "/health", token: "wrong"));
        string? token = (string?)JsonNode.Parse(await FetchAsync(node, "/v3/auth/authenticate", Reader))!["token"];
        Assert.Contains("secret-place", await FetchAsync(node, "/health", token: token));
        Assert.Contains("secret-place", await FetchAsync(node, "/v3/maintenance/status", "{}", token));
        Assert.Contains("permission denied", await FetchAsync(node, "/v3/archive/mark", "{}", token));
        Assert.Contains("permission denied", await FetchAsync(node, "/v3/archive/base", "{}", token));
        Assert.Contains("1 to 200", (await AskAsync(node, ExitCode.Failed, "--user=root:p archive mark ")).Error);
    }

    [Fact]
    public async Task NodeThatAwaitsItsRestore_HidesTheLocation()
    {
        _node.Url = _node.PathOf("secret-place");
        await using HarmonyNode node = await _node.StartAsync("n0");
        await UntilHealthHasAsync(node, "The archive cannot");
        await AssertHiddenAsync(node);
    }

    private static async Task<CommandRun> RunAsync(int exitCode, params string[] words)
    {
        var run = new CommandRun { UsesSockets = true };
        await run.RunAsync(words);
        Assert.True(run.ExitCode == exitCode, $"{string.Join(' ', words)} ended with {run.ExitCode}: {run.Error}");
        return run;
    }

    private static Task<CommandRun> AskAsync(HarmonyNode node, int exitCode, string line) =>
        RunAsync(exitCode, [.. line.Split(' '), $"--endpoints={node.ClientUrls[0]}"]);

    private Task UntilHealthHasAsync(HarmonyNode node, string text) => RealCluster.UntilAsync(
        async () => (await FetchAsync(node, "/health")).Contains(text, StringComparison.Ordinal));

    private async Task AssertHiddenAsync(HarmonyNode node)
    {
        string[] responses = await Task.WhenAll(
            FetchAsync(node, "/health"),
            FetchAsync(node, "/readyz?verbose"),
            FetchAsync(node, "/livez?verbose"),
            FetchAsync(node, "/metrics"),
            FetchAsync(node, "/v3/maintenance/status", "{}"));
        Assert.All(responses, response => Assert.DoesNotContain("secret-place", response));
    }

    private async Task<string> FetchAsync(HarmonyNode node, string path, string? body = null, string? token = null)
    {
        var url = new Uri(node.ClientUrls[0], path);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, url);
        request.Content = body is null ? null : new StringContent(body);
        request.Headers.Authorization = token is null ? null : new("Bearer", token);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }
}
