using Akka.Configuration;
using Akka.TestKit.Xunit2;
using HarmonyDB.Messages;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node in an ActorSystem that an application made without <c>HarmonyConfig.Akka</c>.</summary>
public sealed class SerializerTests : TestKit
{
    public SerializerTests()
        : base("akka.loglevel = WARNING", "harmony")
    {
    }

    [Fact]
    public async Task A11_Serializer_IsStillThere_WhenAnotherExtensionHasBroughtItsDefaults()
    {
        using var folder = new TemporaryFolder();
        Sys.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(folder.File("data"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:1" }]
              log.segment-bytes = 4MiB
            }
            """));
        var database = HarmonyDb.Get(Sys);

        Sys.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString("another.extension = on"));

        Assert.All(
            PeerSerializer.Types, type => Assert.IsType<PeerSerializer>(Sys.Serialization.FindSerializerForType(type)));
        await database.StopAsync();
    }
}
