using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Akka.TestKit.Xunit2;
using HarmonyDB.Dispatch;
using Xunit;

namespace HarmonyDB.Tests.Dispatch;

public sealed class PinnedThreadTests : TestKit
{
    private readonly PinnedThread _thread;

    public PinnedThreadTests() => _thread = new PinnedThread("pinned", Sys.EventStream);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Work_OfManyThreads_RunsOnOneThread_InTheOrderOfEach()
    {
        const int Givers = 4;
        const int Each = 10_000;
        var ran = new ConcurrentQueue<(int Giver, int Number, int Thread)>();
        using var all = new CountdownEvent(Givers * Each);

        Parallel.For(0, Givers, new ParallelOptions { MaxDegreeOfParallelism = Givers }, giver =>
        {
            for (int i = 0; i < Each; i++)
            {
                int number = i;
                Run(() =>
                {
                    ran.Enqueue((giver, number, Environment.CurrentManagedThreadId));
                    all.Signal();
                });
            }
        });

        Assert.True(all.Wait(TimeSpan.FromMinutes(1)));
        Assert.Single(ran.Select(r => r.Thread).Distinct());
        Assert.All(
            ran.GroupBy(r => r.Giver), giver => Assert.Equal(Enumerable.Range(0, Each), giver.Select(r => r.Number)));
    }

    [Fact]
    public void Work_ThatFails_IsReported_AndTheNextRuns()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(Error));
        Run(() => throw new InvalidOperationException("on purpose"));
        Assert.Equal("on purpose", ExpectMsg<Error>(TimeSpan.FromMinutes(1)).Cause.Message);

        Run(() => TestActor.Tell("next"));
        ExpectMsg("next", TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void Shutdown_WhatWasGivenBefore_StillRuns_AndSoDoStragglers()
    {
        using var goOn = new ManualResetEventSlim();
        Run(goOn.Wait);
        Run(() => TestActor.Tell(Thread.CurrentThread.Name!));

        _thread.Shutdown();
        Run(() => TestActor.Tell("straggler"));
        ExpectMsg("straggler", TimeSpan.FromMinutes(1));

        goOn.Set();
        ExpectMsg("pinned", TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void Alarm_WakesTheThread_NoSoonerThanItsDelay_AndIsNotPutOffByAnother()
    {
        var delay = TimeSpan.FromMilliseconds(20);
        Run(() =>
        {
            long began = Stopwatch.GetTimestamp();
            var ring = new ActionRunnable(
                () => TestActor.Tell((Thread.CurrentThread.Name, Stopwatch.GetElapsedTime(began) >= delay)));
            PinnedThread.Current!.SetAlarm(TimeSpan.FromHours(1), new ActionRunnable(() => TestActor.Tell("another")));
            PinnedThread.Current.SetAlarm(delay, ring);
            PinnedThread.Current.SetAlarm(TimeSpan.FromHours(1), ring);
        });

        ExpectMsg<(string?, bool)>(("pinned", true), TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void Alarm_ThatIsDue_GoesBeforeOtherWork_UnlessItWasCalledOff()
    {
        Run(() =>
        {
            var cancelled = new ActionRunnable(() => TestActor.Tell("called off"));
            _thread.SetAlarm(TimeSpan.Zero, cancelled);
            _thread.CancelAlarm(cancelled);
            Run(() =>
            {
                Run(() => TestActor.Tell("work"));
                _thread.SetAlarm(TimeSpan.Zero, new ActionRunnable(() => TestActor.Tell("alarm")));
            });
        });

        Assert.Equal(["alarm", "work"], ReceiveN(2, TimeSpan.FromMinutes(1)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Alarms_ThatRingJustAsWorkComes_LoseNeither()
    {
        using var done = new SemaphoreSlim(0);
        var ring = new ActionRunnable(() => done.Release());
        for (int i = 0; i < 2_000; i++)
        {
            var delay = TimeSpan.FromMicroseconds(i % 100);
            Run(() => _thread.SetAlarm(delay, ring));
            Thread.SpinWait(i);
            Run(() => done.Release());
            Assert.True(done.Wait(TimeSpan.FromMinutes(1)) && done.Wait(TimeSpan.FromMinutes(1)), $"Round {i}");
        }
    }

    private void Run(Action action) => _thread.Execute(new ActionRunnable(action));
}
