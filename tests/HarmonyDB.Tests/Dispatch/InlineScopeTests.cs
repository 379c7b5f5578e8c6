using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Dispatch;
using Akka.TestKit.Xunit2;
using HarmonyDB.Dispatch;
using HarmonyDB.Telemetry;
using HarmonyDB.Testing;
using Microsoft.Extensions.Logging;
using Xunit;

namespace HarmonyDB.Tests.Dispatch;

public sealed class InlineScopeTests : TestKit
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly PinnedThread _raft;
    private readonly PinnedThread _client;
    private readonly PinnedThread _log;

    public InlineScopeTests()
    {
        _raft = new PinnedThread(NodeDispatchers.Raft, Sys.EventStream);
        _client = new PinnedThread(NodeDispatchers.Client, Sys.EventStream);
        _log = new PinnedThread(NodeDispatchers.Log, Sys.EventStream);
    }

    // A thread that is preempted spends its budget, so one attempt may wake the other thread.
    [Fact]
    public void IdleDispatchers_RunOnTheSendingThread() => AwaitAssert(
        () =>
        {
            RunInScope(_raft, () => Run(_client, ReportThread));
            ExpectMsg(Thread.CurrentThread, Patience);
        },
        Patience);

    [Fact]
    public void Actor_OpensAScope_OnlyWithAnEmptyMailbox()
    {
        IActorRef actor = Sys.ActorOf(dsl => dsl.Receive<string>((message, context) =>
        {
            if (message == "first")
            {
                context.Self.Tell("last");
            }

            using InlineScope scope = InlineScope.OpenIfIdle(context);
            TestActor.Tell(InlineScope.IsOpen);
        }));

        actor.Tell("first");

        Assert.False(ExpectMsg<bool>(Patience));
        Assert.True(ExpectMsg<bool>(Patience));
    }

    [Fact]
    public void DispatcherThatMayBlock_KeepsItsThread_AndClaimsNoOther()
    {
        using var disk = new ManualResetEventSlim();
        RunInScope(_log, () =>
        {
            ReportThread();
            Run(_raft, ReportThread);
            disk.Wait(Patience);
        });

        Assert.Equal(NodeDispatchers.Log, ExpectMsg<Thread>(Patience).Name);
        Assert.Equal(NodeDispatchers.Raft, ExpectMsg<Thread>(Patience).Name);
        disk.Set();
    }

    [Fact]
    public void EndlessWork_ReturnsToItsOwnThread_AndLetsAlarmsFire()
    {
        using var stop = new CancellationTokenSource(Patience);
        CancellationToken stopped = stop.Token;
        void Repeat()
        {
            Run(_raft, stopped.IsCancellationRequested ? ReportThread : Repeat);
        }

        RunInScope(_raft, Repeat);
        Assert.False(stopped.IsCancellationRequested);
        _raft.SetAlarm(TimeSpan.Zero, new ActionRunnable(() => TestActor.Tell(stopped.IsCancellationRequested)));
        ExpectMsg(false, Patience);

        stop.Cancel();
        Assert.Equal(NodeDispatchers.Raft, ExpectMsg<Thread>(Patience).Name);
    }

    [Fact]
    public void Alarm_SetOnAnotherThread_WakesTheOwnThread()
    {
        for (int i = 0; i < 100; i++)
        {
            RunInScope(_raft, () => PinnedThread.Current!.SetAlarm(TimeSpan.Zero, new ActionRunnable(ReportThread)));
            Assert.Equal(NodeDispatchers.Raft, ExpectMsg<Thread>(Patience).Name);
        }
    }

    [Fact]
    public void Work_OfManyScopes_RunsOneAtATime_InTheOrderOfEachSender()
    {
        const int Senders = 4;
        const int Each = 10_000;
        List<(int Sender, int Number)> ran = [];
        using var all = new CountdownEvent(Senders * Each);

        Parallel.For(0, Senders, sender =>
        {
            foreach (int number in Enumerable.Range(0, Each))
            {
                RunInScope(_client, () => Run(_raft, () =>
                {
                    ran.Add((sender, number));
                    all.Signal();
                }));
            }
        });

        Assert.True(all.Wait(Patience));
        Assert.All(ran.GroupBy(r => r.Sender, r => r.Number), each => Assert.Equal(Enumerable.Range(0, Each), each));
    }

    [Fact]
    public void Shutdown_WhileAnotherThreadHasTheClaim_LosesNoWork_AndEndsTheThread()
    {
        Run(_raft, ReportThread);
        Thread own = ExpectMsg<Thread>(Patience);

        using (InlineScope.Open())
        {
            Run(_raft, () => TestActor.Tell("ran"));
            _raft.Shutdown();
        }

        ExpectMsg("ran", Patience);
        Assert.True(own.Join(Patience));
    }

    [Fact]
    public void LogProvider_ThatBlocks_DoesNotDelayRaft_AndGetsABoundedBacklogInOrder()
    {
        var provider = new RecordingLogger();
        var logger = new DeferredLogger(provider);
        using var pipe = new ManualResetEventSlim();
        void Log(int number) =>
            logger.Log(LogLevel.Warning, default, new Dictionary<string, object?>(), null, (_, _) =>
                pipe.Wait(Patience) ? $"{number}" : "timed out");

        Run(_raft, () =>
        {
            Enumerable.Range(0, 2 * DeferredLogger.MaxWaiting).ToList().ForEach(Log);
            TestActor.Tell("logged");
        });
        ExpectMsg("logged", Patience);
        pipe.Set();

        AwaitCondition(() => provider.Lines.Count >= DeferredLogger.MaxWaiting, Patience);
        Assert.InRange(provider.Lines.Count, DeferredLogger.MaxWaiting, DeferredLogger.MaxWaiting + 1);
        Assert.Equal(
            Enumerable.Range(0, DeferredLogger.MaxWaiting).Select(number => $"Warning : {number}"),
            provider.Lines.Take(DeferredLogger.MaxWaiting));
    }

    protected override void AfterAll()
    {
        _raft.Shutdown();
        _client.Shutdown();
        _log.Shutdown();
    }

    private static void Run(PinnedThread dispatcher, Action action) => dispatcher.Execute(new ActionRunnable(action));

    private static void RunInScope(PinnedThread dispatcher, Action action)
    {
        using (InlineScope.Open())
        {
            Run(dispatcher, action);
        }
    }

    private void ReportThread() => TestActor.Tell(Thread.CurrentThread);
}
