using HarmonyDB.Server.Connections;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class InlineCompletionsTests
{
    // A runtime without the switch would make the server slower, and nothing else would show it.
    [Fact]
    public void Runtime_HasTheSwitchOfASingleSocket() =>
        Assert.Equal(!OperatingSystem.IsWindows(), InlineCompletions.IsSupported);
}
