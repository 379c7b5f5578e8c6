using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using Xunit;

namespace HarmonyDB.Tests.RemoteAccess;

/// <summary>Which other cluster a node without data follows. Null is a member that reports no time.</summary>
public sealed class UsedDatabaseTests
{
    [Theory]
    [InlineData(100L, 100L, true)]
    [InlineData(100L, 200L, false)]
    [InlineData(100L, UsedDatabase.UnknownYet, false)]
    [InlineData(0L, 0L, true)]
    [InlineData(0L, 200L, false)]
    [InlineData(null, 200L, true)]
    [InlineData(100L, null, true)]
    public void AnotherCluster_IsAcceptedUnlessItWasCreatedAtAnotherTime(long? used, long? other, bool isAccepted)
    {
        var database = new UsedDatabase(pinnedClusterId: 0);
        Assert.True(database.Accepts(State(1, used)));
        database.Use(State(1, used));

        // A member that has just joined changes nothing.
        database.Use(State(1, UsedDatabase.UnknownYet));

        Assert.Equal(isAccepted, database.Accepts(State(2, other)));
        Assert.True(database.Accepts(State(1, UsedDatabase.UnknownYet)));
    }

    private static MemberState State(ulong clusterId, long? createdAt) => createdAt is { } time
        ? new MemberState { ClusterId = clusterId, CreatedAt = time }
        : new MemberState { ClusterId = clusterId };
}
