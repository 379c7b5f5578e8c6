using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>An embedded node is served as its settings say.</summary>
public sealed class HarmonyServerOptionsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-options-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact(Timeout = 60_000)]
    public async Task From_ANode_HasWhatItsSettingsSay()
    {
        var options = await OptionsOfAsync("""
            server {
              listen = "127.0.0.1:4711"
              max-connections = 11
              max-streams-per-connection = 12
              max-streams = 13
              max-unpaced-calls = 14
              max-answer-bytes = 3MiB
              insecure = on
            }
            server.max-watches = 16
            limits { max-request-bytes = 1MiB, max-pending-requests = 15 }
            """);
        Assert.Equal(("127.0.0.1", 4711, true), (options.Host, options.Port, options.Insecure));
        Assert.Equal(
            (11, 12, 13, 14),
            (options.MaxConnections, options.MaxStreamsPerConnection, options.MaxStreams, options.MaxUnpacedCalls));
        Assert.Equal(16, options.MaxWatches);
        Assert.Equal(
            (3 << 20, 1 << 20, 15), (options.MaxAnswerBytes, options.MaxRequestBytes, options.MaxPendingRequests));
    }

    [Fact(Timeout = 60_000)]
    public async Task From_ANodeWithDefaultSettings_HasTheDefaultStreamLimits()
    {
        var (options, defaults) =
            (await OptionsOfAsync("server.listen = \"127.0.0.1:4711\""), new HarmonyServerOptions());
        Assert.Equal(
            (defaults.MaxStreams, defaults.MaxStreamsPerConnection, defaults.MaxWatches),
            (options.MaxStreams, options.MaxStreamsPerConnection, options.MaxWatches));
    }

    [Fact(Timeout = 60_000)]
    [Trait("Speed", "Slow")]
    public async Task From_ANodeThatIsNotSaidToServe_IsRefused()
    {
        var problem = await Assert.ThrowsAsync<ConfigurationProblemException>(() => OptionsOfAsync(""));
        Assert.Contains("harmony.server.listen", problem.Message, StringComparison.Ordinal);
    }

    private async Task<HarmonyServerOptions> OptionsOfAsync(string settings)
    {
        var config = ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(Path.Combine(_folder, "data"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
              log.segment-bytes = 4MiB
              {{settings}}
            }
            akka { loglevel = OFF, stdout-loglevel = OFF }
            """);
        using var system = ActorSystem.Create("harmony", HarmonyConfig.ForActorSystem(config));
        var node = HarmonyDb.Get(system);
        try
        {
            return HarmonyServerOptions.From(node);
        }
        finally
        {
            await node.StopAsync();
        }
    }
}
