using Akka.Actor;
using Akka.Persistence;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

[Collection(nameof(SharedNodes))]
[Trait("Speed", "Slow")]
public sealed class ReplayPacerTests(SharedNodes nodes)
{
    // Each fills a page.
    private const int Events = 20;

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Replay_WaitsForASlowActor_ButNotForAStoppedOne(bool isDataless, bool stops)
    {
        var plugins = Plugins.Add(isDataless ? nodes.Dataless : nodes.Local);
        for (int number = 1; number <= Events; number++)
        {
            await plugins.WriteAsync("a", number, new string('x', 250_000));
        }

        var backlog = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef actor = plugins.System.ActorOf(Props.Create(() => new SlowActor(plugins, stops, backlog)));

        Akka.Persistence.Persistence.Instance.Apply(plugins.System).JournalFor(plugins.JournalId)
            .Tell(new ReplayMessages(1, long.MaxValue, long.MaxValue, "a", actor));

        // The next page, with a message before and after it.
        Assert.InRange(await backlog.Task.WaitAsync(Plugins.Timeout), 0, 3);
        Assert.Equal(Events, (await plugins.PayloadsAsync("a")).Length);
    }

    // It makes a write for each event, and reports the most messages that its mailbox has held.
    public sealed class SlowActor : ReceiveActor
    {
        public SlowActor(Plugins plugins, bool stops, TaskCompletionSource<int> backlog)
        {
            var cell = (ActorCell)Context;
            int most = 0;
            ReceiveAsync<ReplayedMessage>(async replayed =>
            {
                await plugins.WriteAsync("b", replayed.Persistent.SequenceNr, "copy");
                most = Math.Max(most, cell.NumberOfMessages);
                if (stops || replayed.Persistent.SequenceNr == Events)
                {
                    backlog.TrySetResult(most);
                    Context.Stop(Self);
                }
            });
        }
    }
}
