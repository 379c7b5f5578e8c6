using Akka.Configuration;
using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

/// <summary>A printed configuration has no secret, and the node still reads each.</summary>
public sealed class SecretsTests
{
    [Theory]
    [InlineData("archive.keys", "[hunter2, hunter3]", "hunter2,hunter3")]
    [InlineData("archive.keys", "hunter2", "hunter2")]
    [InlineData("databases.b.archive.keys", "[hunter2]", "hunter2")]
    [InlineData("peer.cluster-key", "\"none,hunter2\"", "none,hunter2")]
    [InlineData("server.auth.root-password", "hunter2 and more", "hunter2 and more")]
    [InlineData("connection-string", "\"Password=hunter2\"", "Password=hunter2")]
    public void Secret_IsNotPrinted_AfterEitherParser(string setting, string value, string expected)
    {
        string text = $"harmony.{setting} = {value}";
        Config[] parsed = [HarmonyConfig.Parse(text), Secrets.Hide(ConfigurationFactory.ParseString(text))];

        Assert.All(parsed, config => Assert.DoesNotContain("hunter", config.ToString(true), StringComparison.Ordinal));
        Assert.All(parsed, config =>
            Assert.Equal(expected, string.Join(',', new SettingsReader(config).Texts($"harmony.{setting}"))));
    }
}
