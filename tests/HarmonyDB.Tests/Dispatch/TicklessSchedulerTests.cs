using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit.Xunit2;
using HarmonyDB.Dispatch;
using Xunit;

namespace HarmonyDB.Tests.Dispatch;

public sealed class TicklessSchedulerTests() : TestKit("""
    akka.scheduler.implementation = "HarmonyDB.Dispatch.TicklessScheduler, HarmonyDB"
    akka.test.single-expect-default = 30s
    """)
{
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(30);

    [Fact]
    public void Tasks_RunInOrderAndNotEarly_UnlessCancelled()
    {
        IScheduler scheduler = Assert.IsType<TicklessScheduler>(Sys.Scheduler);
        scheduler.ScheduleTellOnce(TimeSpan.FromDays(1), TestActor, "late", ActorRefs.NoSender);
        scheduler.ScheduleTellOnce(Soon, TestActor, "cancelled", ActorRefs.NoSender, Cancelable.CreateCanceled());
        TimeSpan start = scheduler.MonotonicClock;
        scheduler.Advanced.ScheduleOnce(Soon, () => TestActor.Tell(scheduler.MonotonicClock - start));
        for (int i = 0; i < 5; i++)
        {
            scheduler.ScheduleTellOnce(Soon, TestActor, i, ActorRefs.NoSender);
        }

        Assert.InRange(ExpectMsg<TimeSpan>(), Soon, TimeSpan.MaxValue);
        Assert.Equal([0, 1, 2, 3, 4], ReceiveN(5).Cast<int>());
    }

    [Fact]
    public void RepeatedTask_SurvivesItsException_AndEndsWhenCancelled()
    {
        int runs = 0;
        var cancelable = new Cancelable(Sys.Scheduler);
        Sys.Scheduler.Advanced.ScheduleRepeatedly(TimeSpan.Zero, Soon, Run, cancelable);
        Assert.Equal([2, 3], ReceiveN(2).Cast<int>());
        Sys.Scheduler.ScheduleTellOnce(3 * Soon, TestActor, "over", ActorRefs.NoSender);
        ExpectMsg("over");

        void Run()
        {
            TestActor.Tell(++runs > 1 ? runs : throw new InvalidOperationException("The first run fails."));
            if (runs == 3)
            {
                cancelable.Cancel();
            }
        }
    }

    [Fact]
    public void CancelledTasks_DoNotPileUp()
    {
        WeakReference first = ScheduleCancelled();
        for (int i = 0; i < 5000; i++)
        {
            ScheduleCancelled();
        }

        // The scheduler's thread holds the task that it slept for until it has woken up.
        AwaitAssert(() =>
        {
            GC.Collect();
            Assert.False(first.IsAlive);
        });
    }

    [Fact]
    public void Dispose_RunsWhatIsLeft_AndRejectsMore()
    {
        var tickless = new TicklessScheduler(Config.Empty, NoLogger.Instance);
        IScheduler scheduler = tickless;
        scheduler.ScheduleTellRepeatedly(TimeSpan.FromDays(1), Soon, TestActor, "left", ActorRefs.NoSender);
        tickless.Dispose();

        ExpectMsg("left");
        Assert.Throws<SchedulerException>(
            () => scheduler.ScheduleTellOnce(Soon, TestActor, "more", ActorRefs.NoSender));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference ScheduleCancelled()
    {
        object message = new();
        Sys.Scheduler.ScheduleTellOnceCancelable(TimeSpan.FromDays(1), TestActor, message, ActorRefs.NoSender).Cancel();
        return new WeakReference(message);
    }
}
