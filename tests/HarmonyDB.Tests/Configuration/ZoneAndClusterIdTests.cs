using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

public sealed class ZoneAndClusterIdTests
{
    private const string InAkkaCluster = """
        harmony.cluster.members-from-akka-cluster = on
        harmony.cluster.members = [{ name = n1, raft-address = "127.0.0.1:4053" }]
        """;

    [Theory]
    [InlineData("", "harmony", "", false)]
    [InlineData("", "harmony, zone-eu-west-1a", "eu-west-1a", false)]
    [InlineData("", "zone-a, zone-a", "a", false)]
    [InlineData("", "zone-a, zone-b", "", true)]
    [InlineData("", "zone-", "", true)]
    [InlineData("", "\"zone-a b\"", "", true)]
    [InlineData("no", "zone-a, zone-b", "no", false)]
    [InlineData("off", "zone-manager", "", false)]
    public void Zone_IsTheSetting_OrElseThatOfTheOnlyRole(string setting, string roles, string zone, bool warns)
    {
        NodeSettings settings = TestSettings.Read(
            $"{InAkkaCluster}\nharmony.cluster.zone = \"{setting}\"\nakka.cluster.roles = [{roles}]");

        Assert.Equal(zone, settings.ToReplicaOptions().Discovery!.Zone);
        Assert.Equal(warns, WarnsOfZone(settings));
    }

    [Theory]
    [InlineData("harmony.cluster.zone = a", true)]
    [InlineData("akka.cluster.roles = [zone-a]", false)]
    public void Zone_WithListedMembers_IsIgnored(string text, bool warns)
    {
        NodeSettings settings = TestSettings.Read(text);

        Assert.Equal(("", warns), (settings.Discovery.Zone, WarnsOfZone(settings)));
    }

    [Theory]
    [InlineData("\"\"", 0UL)]
    [InlineData("\"ffffffffffffffff\"", ulong.MaxValue)]
    [InlineData("5F0C2A9be1d47703", 0x5f0c2a9be1d47703UL)]
    [InlineData("9999999999999999", 0x9999999999999999UL)]
    [InlineData("0012345678901230", 0x0012345678901230UL)]
    [InlineData("123456789012e10", 0x123456789012e10UL)]
    public void ClusterId_IsHexadecimal_AlsoIfItLooksLikeANumber(string text, ulong id)
    {
        string line = $"harmony.cluster.id = {text}";

        Assert.All(
            [TestSettings.Parse(line), HarmonyConfig.Parse($"{TestSettings.Text}\n{line}")],
            config => Assert.Equal(id, NodeSettings.From(config).ToReplicaOptions().PinnedClusterId));
    }

    [Theory]
    [InlineData("harmony.cluster.id", "0")]
    [InlineData("harmony.cluster.id", "-1")]
    [InlineData("harmony.cluster.id", "6848896182306436867")]
    [InlineData("harmony.cluster.zone", "a\\nb")]
    [InlineData("harmony.cluster.zone", "0123456789012345678901234567890123456789012345678901234567890123")]
    public void InvalidValue_IsAProblemThatNamesTheSetting(string setting, string text) =>
        Assert.StartsWith(setting, TestSettings.Problem($"{setting} = \"{text}\""), StringComparison.Ordinal);

    private static bool WarnsOfZone(NodeSettings settings) =>
        settings.Warnings.Any(warning => warning.Contains("harmony.cluster.zone", StringComparison.Ordinal));
}
