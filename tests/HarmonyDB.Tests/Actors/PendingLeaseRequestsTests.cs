using Akka.Actor;
using HarmonyDB.Actors;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>Lease requests while there is no leader.</summary>
public sealed class PendingLeaseRequestsTests
{
    [Fact]
    public void Expire_WithoutALeader_KeepsNothingOfWhatWasGivenUp()
    {
        var questions = new PendingLeaseRequests(maxRequests: 10, retryAfter: TimeSpan.FromSeconds(1));
        questions.Add(ActorRefs.Nobody, 1, renews: true, TimeSpan.FromSeconds(100));
        for (int second = 1; second <= 50; second++)
        {
            questions.Add(ActorRefs.Nobody, 2, renews: true, TimeSpan.FromSeconds(second));
            questions.Expire(TimeSpan.FromSeconds(second));
        }

        Assert.Equal(1, questions.UnsentCount);
        Assert.Equal(1, Assert.Single(questions.Take(TimeSpan.FromSeconds(51))).Lease);
    }
}
