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

        Assert.Equal(expected, FoundingRule.MayFound(states, hasOtherVoters, TimeSpan.FromSeconds(seconds), false));
    }

    [Theory]
    [InlineData(59, false)]
    [InlineData(60, true)]
    public void OnlySeed_WhoseMembersMayHaveMoved_FoundsAfterAMinute(int seconds, bool expected) => Assert.Equal(
        expected,
        FoundingRule.MayFound(
            [ContactState.Unreachable, ContactState.Silent], true, TimeSpan.FromSeconds(seconds), isOnlySeed: true));

    [Theory]
    [InlineData("Self HasNoCluster Silent", true)]
    [InlineData("Self HasNoCluster Silent Silent", false)]
    [InlineData("Self Self HasNoCluster Silent Silent", false)]
    [InlineData("HasNoCluster Silent Unknown", false)]
    [InlineData("Self", false)]
    public void Majority_CountsAnswers_AndThisNodeOnce(string voters, bool expected)
    {
        ContactState[] states = [.. voters.Split(' ').Select(Enum.Parse<ContactState>)];

        Assert.Equal(expected, FoundingRule.HasMajority(states, states));
    }
}
