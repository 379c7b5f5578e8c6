using Xunit;

namespace HarmonyDB.Server.Client.Tests;

/// <summary>This test program references only <c>HarmonyDB.Client</c>, as a user's program would.</summary>
public sealed class DependencyTests
{
    [Fact]
    public void ProgramThatUsesOnlyTheClient_NeedsNeitherAkkaNorAspNetCore()
    {
        var program = Path.Combine(AppContext.BaseDirectory, "HarmonyDB.Client.Tests");
        var needs = File.ReadAllText(program + ".deps.json") + File.ReadAllText(program + ".runtimeconfig.json");

        Assert.Contains("HarmonyDB.Client.dll", needs, StringComparison.Ordinal);
        Assert.Contains("Microsoft.NETCore.App", needs, StringComparison.Ordinal);
        Assert.DoesNotContain("Akka", needs, StringComparison.Ordinal);
        Assert.DoesNotContain("AspNetCore", needs, StringComparison.Ordinal);
    }
}
