using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using Xunit;

namespace HarmonyDB.Tests.RemoteAccess;

/// <summary>Which failures of a member end a query on a node without data.</summary>
public sealed class RemoteCallerTests
{
    public static TheoryData<string, bool> Failures => new()
    {
        { nameof(TooManyRequestsException), true },
        { nameof(RequestTimeoutException), true },
        { nameof(NodeTimeoutException), true },
        { nameof(NodeStoppedException), true },
        { nameof(InvalidRequestException), false },
    };

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task LiveQuery_ThatHasBegun_ResumesAfterWhatIsTransient(string failure, bool resumes)
    {
        using var system = ActorSystem.Create("caller", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        IActorRef member = system.ActorOf(Props.Create(() => new FailingMember(failure)));
        var caller = new RemoteCaller(member, TimeSpan.FromMinutes(1), CancellationToken.None);
        var query = new StreamQuery { Follows = true, Through = long.MaxValue, Limit = long.MaxValue };

        Task<long[]> read = new RemoteReader(caller).ReadAsync(query, default)
            .Select(page => page.After).Take(3).ToArrayAsync().AsTask();

        if (resumes)
        {
            Assert.Equal("1 2 3", string.Join(' ', await read));
        }
        else
        {
            Assert.False((await Assert.ThrowsAnyAsync<HarmonyException>(() => read)).IsTransient);
        }
    }

    // Every other call gets one page before it fails.
    private sealed class FailingMember(string failure) : UntypedActor
    {
        private int _calls;

        protected override void OnReceive(object message)
        {
            if (message is not RemoteCall call)
            {
                return;
            }

            if (++_calls % 2 == 1)
            {
                StreamQuery query = StreamQuery.Parser.ParseFrom(call.Opening.Request);
                var page = new StreamPage { After = query.After + 1, Through = query.Through, Limit = query.Limit };
                call.Deliver(new MemberFrame { Piece = page.ToByteString(), EndsResponse = true });
            }

            call.Deliver(new MemberFrame { EndsCall = true, Failure = new RemoteFailure { Kind = failure } });
        }
    }
}
