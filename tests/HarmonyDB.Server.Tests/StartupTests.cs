using System.Net;
using Akka.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Calls to a node that is still starting.</summary>
[Trait("Speed", "Slow")]
public sealed class StartupTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-startup-");
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(4);

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact(Timeout = 60_000)]
    public async Task Calls_BeforeTheClusterHasFormed_WaitUnlessTheyFailFast()
    {
        await using var first = await StartAsync(0);
        using var http =
            new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = first.ClientEndpoint };
        var put = PostAsync(http, "kv/put", EtcdMethods.RequireLeaderHeader);
        var members = PostAsync(http, "cluster/member/list");

        using var hasty = await PostAsync(http, "kv/put", EtcdMethods.RequireLeaderHeader, EtcdMethods.FailFastHeader);
        using var status = await PostAsync(http, "maintenance/status");
        await using var second = await StartAsync(1);

        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK), (hasty.StatusCode, status.StatusCode));
        Assert.Equal(HttpStatusCode.OK, (await put).StatusCode);
        Assert.Contains("\"n1\"", await (await members).Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static async Task<HttpResponseMessage> PostAsync(HttpClient http, string path, params string[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/v3/{path}");
        request.Content = new StringContent("""{"key":"YQ=="}""");
        Array.ForEach(headers, name => request.Headers.Add(name, "true"));
        return await http.SendAsync(request);
    }

    private Task<HarmonyNode> StartAsync(int index) => HarmonyNode.StartAsync(ConfigurationFactory.ParseString($$"""
        harmony {
          name = n{{index}}
          data-dir = {{HoconPath.Quote($"{_directory.FullName}/n{index}")}}
          cluster.members = [
            { name = n0, raft-address = "127.0.0.1:{{_ports[0]}}", client-urls = ["http://127.0.0.1:{{_ports[2]}}"] }
            { name = n1, raft-address = "127.0.0.1:{{_ports[1]}}", client-urls = ["http://127.0.0.1:{{_ports[3]}}"] }
          ]
          log.segment-bytes = 4MiB, limits.request-timeout = 30s
        }
        akka { loglevel = OFF, stdout-loglevel = OFF }
        """));
}
