using HarmonyDB.Node;
using Xunit;

namespace HarmonyDB.Tests.Node;

public sealed class FoundingRuleTests
{
    [Theory]
    [InlineData("NotRunning NotRunning", true, 5, true)]
    [InlineData("HasNoCluster HasNoCluster", true, 0, true)]
    [InlineData("HasNoCluster Unreachable", true, 5, true)]
    [InlineData("HasNoCluster Unknown", false, 3600, false)]
    [InlineData("HasNoCluster Silent", true, 59, false)]
    [InlineData("HasNoCluster Silent", true, 60, true)]
    [InlineData("Silent Silent", true, 3600, false)]
    [InlineData("NotRunning Unreachable", true, 3600, false)]
    [InlineData("Unreachable Unreachable", false, 5, true)]
    [InlineData("Silent NotRunning", false, 59, false)]
    [InlineData("Silent NotRunning", false, 60, true)]
    public void FirstSeed_FoundsOnlyIfNoOtherNodeMayHaveACluster(
        string contacts, bool hasOtherVoters, int seconds, bool expected)
    {
        ContactState[] states = [.. contacts.Split(' ').Select(Enum.Parse<ContactState>)];

        Assert.Equal(expected, FoundingRule.MayFound(states, hasOtherVoters, TimeSpan.FromSeconds(seconds)));
    }
}
