using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Server.Tests;

public sealed class AuthSettingsTests
{
    [Fact]
    public void Settings_HaveTheDefaultsOfTheOptions_AndAreRead()
    {
        Assert.Equal(new HarmonyServerOptions().Auth, Read(""));
        Assert.Equal(
            new ServerAuthSettings
            {
                Jwt = new JwtSettings { SignMethod = "ES256", PublicKeyFile = "jwt.pem" },
                TokenTimeToLive = TimeSpan.FromHours(1),
                BcryptCost = 12,
            },
            Read("token = jwt, token-ttl = 1h, bcrypt-cost = 12, jwt { sign-method = ES256, public-key-file = "
                + "jwt.pem }"));
    }

    [Theory]
    [InlineData("token = opaque", "must be simple or jwt")]
    [InlineData("token = jwt", "private-key-file is not set")]
    [InlineData("token = jwt, jwt { sign-method = HS256, public-key-file = k }", "private-key-file is not set")]
    [InlineData("token = jwt, jwt { sign-method = none, private-key-file = k }", "sign-method")]
    [InlineData("jwt.private-key-file = k", "token is simple")]
    [InlineData("bcrypt-cost = 3", "bcrypt-cost")]
    public void WrongSetting_IsRejectedByName(string section, string problem) => Assert.Contains(
        problem, Assert.Throws<ConfigurationProblemException>(() => Read(section)).Message, StringComparison.Ordinal);

    private static ServerAuthSettings Read(string section) => NodeSettings.From(HarmonyConfig.Parse($$"""
        harmony {
          name = n1
          data-dir = unused
          cluster.members = [{ name = n1, raft-address = "127.0.0.1:1" }]
          server.auth { {{section}} }
        }
        """)).Server.Auth;
}
