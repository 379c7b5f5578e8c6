using System.Threading.Channels;
using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using Xunit;

namespace HarmonyDB.Tests.RemoteAccess;

/// <summary>Which member gets the calls of a node without data. The test makes the ticks.</summary>
public sealed class RemoteClientActorTests
{
    [Fact]
    public async Task NewCalls_FollowTheLeader_AndRunningOnesLeaveOnlyAMemberThatIsUnfit()
    {
        using var system = ActorSystem.Create("caller", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var a = new Member();
        var b = new Member();
        var settings = new RemoteClientSettings(
            new PeerTransport(() => ["a", "b"], name => name == "a" ? a : b), TimeSpan.FromHours(1), () => default,
            Client: null, Started: _ => { }, Publish: _ => { }, Stopped: _ => { })
        {
            PrefersLeader = true,
        };
        IActorRef client = system.ActorOf(Props.Create(() => new RemoteClientActor(settings)));
        await b.ReportAsync(client, 1, "a");
        await a.ReportAsync(client, 1, "a");
        Watch(1);
        Assert.Equal("open 1", await a.NextAsync());

        // The lead moves to b and back, and the first watch stays.
        await a.ReportAsync(client, 2, "");
        await b.ReportAsync(client, 2, "b");
        await a.ReportAsync(client, 2, "b");
        client.Tell(ClockTick.Instance);
        Watch(2);
        Assert.Equal("open 2", await b.NextAsync());
        await a.ReportAsync(client, 3, "a");
        Watch(3);
        Assert.Equal("open 3", await a.NextAsync());

        // At the next tick b still believes that it leads.
        client.Tell(ClockTick.Instance);
        Assert.Equal("cancel 2", await b.NextAsync());

        await b.ReportAsync(client, 3, "a");
        await a.ReportAsync(client, 3, "a", isServing: false);
        Watch(4);
        Assert.Equal(("cancel 1", "open 4"), (await a.NextAsync(), await b.NextAsync()));

        void Watch(ulong id) => client.Tell(new RemoteCall(RemoteMethods.Watch, new ClientFrame { Call = id }));
    }

    [Theory]
    [InlineData(8, false)]
    [InlineData(9, true)]
    public void Member_OfAnOlderRelease_IsUsedOnlyFromVersion9On(uint version, bool isUsed)
    {
        var member = new MemberState { ClusterId = 7, ClusterVersion = version, IsServing = true };
        var database = new UsedDatabase(pinnedClusterId: 0);

        Assert.Equal(isUsed, database.Accepts(member));
        Assert.True(isUsed || database.Explain(member)!.Contains("0.10.0 or later", StringComparison.Ordinal));
    }

    private sealed class Member : ICanTell
    {
        private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

        private readonly TaskCompletionSource<ulong> _channel = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly Channel<string> _frames = Channel.CreateUnbounded<string>();
        private ulong _sent;

        public void Tell(object message, IActorRef sender)
        {
            var frames = (ClientFrames)message;
            _channel.TrySetResult(frames.Channel);
            foreach (ClientFrame frame in frames.Frames)
            {
                _frames.Writer.TryWrite($"{(frame.Cancels ? "cancel" : "open")} {frame.Call}");
            }
        }

        public Task<string> NextAsync() => _frames.Reader.ReadAsync().AsTask().WaitAsync(Timeout);

        public async Task ReportAsync(IActorRef client, ulong term, string leader, bool isServing = true) =>
            client.Tell(new MemberFrames
            {
                Channel = await _channel.Task.WaitAsync(Timeout),
                Sequence = ++_sent,
                State = new MemberState
                {
                    ClusterId = 1,
                    Term = term,
                    Leader = leader.FirstOrDefault(),
                    LeaderAddress = leader,
                    IsServing = isServing,
                },
            });
    }
}
