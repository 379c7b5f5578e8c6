using HarmonyDB.Testing;
using Xunit;
using Xunit.Abstractions;

namespace HarmonyDB.AspNetCore.Tests;

/// <summary>samples/Web in three processes, each in a directory of its own.</summary>
[Trait("Speed", "Slow")]
public sealed class WebSampleTests(ITestOutputHelper output)
{
    [Fact]
    public async Task LoginAndSession_WorkOnOtherNodes_AlsoAfterTheFirstIsKilled()
    {
        using var folder = new TemporaryFolder();
        IReadOnlyList<int> ports = FreePorts.Take(6);
        using ChildProcess first = Start(0), second = Start(1), third = Start(2);
        using HttpClient browser = new(), probe = new(new HttpClientHandler { UseCookies = false });
        await Task.WhenAll(Enumerable.Range(0, 3).Select(ServesAsync));

        await PostAsync(browser, 0, "login/ada");
        Assert.Equal("Visit 1 of ada", await PostAsync(browser, 0, "visit"));
        Assert.Equal("Visit 2 of ada", await PostAsync(browser, 1, "visit"));

        first.Kill();
        await ServesAsync(2);
        Assert.Equal("Visit 3 of ada", await PostAsync(browser, 2, "visit"));
        Assert.Equal("Visit 1 of a guest", await PostAsync(probe, 1, "visit"));

        ChildProcess Start(int node) => new(
            [
                "dotnet", Path.Combine(AppContext.BaseDirectory, "Web.dll"), "--port", $"{ports[node]}",
                "--seeds", string.Join(',', ports.Take(3)), "--urls", $"http://127.0.0.1:{ports[3 + node]}",
            ],
            new()
            {
                WorkingDirectory = Directory.CreateDirectory(Path.Combine(folder.FullPath, $"{node}")).FullName,
                OnLine = line => output.WriteLine($"{node}: {line}"),
            });

        Task ServesAsync(int node) => Poll.UntilAsync(
            $"node {node} serves",
            async () => await Record.ExceptionAsync(() => PostAsync(probe, node, "visit")) is null);

        async Task<string> PostAsync(HttpClient client, int node, string path)
        {
            using var response = await client.PostAsync(new Uri($"http://127.0.0.1:{ports[3 + node]}/{path}"), null);
            return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        }
    }
}
