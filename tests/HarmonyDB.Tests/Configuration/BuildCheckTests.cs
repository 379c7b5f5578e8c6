using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

public sealed class BuildCheckTests
{
    [Theory]
    [InlineData(true, "1.5.75.0", "<TrimMode>partial</TrimMode>")]
    [InlineData(false, "1.6.0.0", "Use Akka.NET 1.5")]
    public void BuildThatCannotWork_IsRefusedWithTheRemedy(bool isTrimmed, string akka, string remedy) =>
        Assert.Contains(remedy, BuildCheck.ProblemOf(isTrimmed, Version.Parse(akka)), StringComparison.Ordinal);
}
