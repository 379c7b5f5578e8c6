using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

/// <summary>
/// Ordinary programs with workers, in simulated time. A change of the workers' rules must pass all rows together.
/// </summary>
public sealed class WorkerSituationTests
{
    private const int Seeds = 3;

    private static readonly Dictionary<string, Situation> Table = new()
    {
        ["a short outage with a backlog"] = new(w => Outage(w, items: 500, seconds: 10), Attempts: 3),
        ["a longer outage with a backlog"] = new(w => Outage(w, items: 800, seconds: 40), Attempts: 5),
        ["an outage of all nodes"] = new(w => Outage(w, items: 500, seconds: 40), Attempts: 3, Nodes: 3),
        ["an outage reads the backlog only a few times"] = new(OutageReadsLittle),
        ["an outage spares the items with few attempts left"] = new(FewestAttemptsFirst, Attempts: 3),
        ["new items keep failing"] = new(NewItemsKeepFailing, Attempts: 3),
        ["one broken node"] = new(OneBrokenNode, Attempts: 2, Nodes: 3),
        ["flaky items beside a broken node"] = new(FlakyBesideBrokenNode, Attempts: 3, Nodes: 2),
        ["a job on a broken node"] = new(JobBesideBrokenNode, Nodes: 2, JobAttempts: 2),
        ["good items behind bad ones"] = new(GoodBehindBad, Attempts: 3),
        ["a flaky item behind bad ones"] = new(FlakyBehindBad),
        ["an outage with four attempts"] = new(w => Outage(w, items: 500, seconds: 40), Attempts: 4),
        ["a cancellation during failures"] = new(CancelDuringFailures),
        ["dead letters are requeued while they fail"] = new(RequeueWhileFailing, Attempts: 2),
        ["one failing item keeps its backoff"] = new(ExactBackoff, RetryDelay: 0.001, Attempts: 12),
        ["a handler's own retries"] = new(OwnRetries, Attempts: 3, Nodes: 2),
        ["a handler's own retries beside a busy node"] = new(RetriesBesideBusyNode, Nodes: 2, Slots: 1),
        ["a handler's own retries after an outage"] = new(w => Outage(w, 100, 5, Does.RetryTwice), Attempts: 5),
        ["a full store"] = new(FullStore, Attempts: 2),
        ["a handler hangs"] = new(HandlerTimesOut, Attempts: 2, Timeout: 5),
        ["a long handler keeps its claim"] = new(LongHandler, Nodes: 2),
        ["a heavy item"] = new(HeavyItem, Attempts: 3, RetryDelay: 0.1),
        ["a heavy item with two attempts"] = new(HeavyItem, Attempts: 2),
        ["a fatal item"] = new(FatalItem, Attempts: 3, RetryDelay: 0.1),
        ["a fatal item on three nodes"] = new(FatalItem, Attempts: 2, Nodes: 3),
        ["items beside a job after a kill"] = new(ItemsBesideJobAfterKill, Attempts: 2, JobAttempts: 10),
        ["items beside a job's last attempt"] = new(ItemsBesideJobAfterKill, JobAttempts: 2),
        ["a backlog after a kill"] = new(BacklogAfterKill),
        ["new items beside long last attempts"] = new(NewItemsBesideLastAttempts, Attempts: 2),
        ["last attempts beside one long item"] = new(LastAttemptsBesideLongItem, Attempts: 2),
        ["the order on one node"] = new(OrderAndDelay, Slots: 1),
        ["the order on two nodes"] = new(OrderUnderLightLoad, Nodes: 2, Slots: 1),
        ["waiting items are cancelled or postponed"] = new(CancelledAndPostponed, Slots: 1),
        ["a stop releases its items"] = new(StopReleases, Attempts: 1),
        ["a queue is dropped under its worker"] = new(DropUnderWorker, Attempts: 2),
    };

    public static TheoryData<string> Names => [.. Table.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void Situation_EndsWell(string name)
    {
        Situation row = Table[name];
        for (int seed = 0; seed < Seeds; seed++)
        {
            var world = new WorkerWorld(
                seed, new("work") { MaxAttempts = row.Attempts, RetryDelay = TimeSpan.FromSeconds(row.RetryDelay) });
            var options = new HarmonyWorkerOptions
            {
                MaxConcurrency = row.Slots,
                Timeout = row.Timeout > 0 ? TimeSpan.FromSeconds(row.Timeout) : null,
            };
            for (int node = 0; node < row.Nodes; node++)
            {
                world.AddNode(options).Job = row.JobAttempts > 0
                    ? new() { MaxAttempts = row.JobAttempts, ClaimFor = TimeSpan.FromSeconds(3) }
                    : null;
            }

            world.Run(1);
            row.Play(world);
            Assert.Empty(world.Breaches);
        }
    }

    private static void AllSucceed(WorkerWorld world, double seconds)
    {
        Assert.True(world.Drains(seconds), $"{world.Items.Count(item => item.Succeeded is null)} items still wait.");
        Assert.Equal(0, world.Items.Count(item => item is { Succeeded: null, Cancelled: null }));
    }

    private static void Succeed(WorkerWorld world, Work[] items, double seconds) =>
        Assert.True(world.Run(seconds, () => Array.TrueForAll(items, item => item.Succeeded is not null)));

    private static void Outage(WorkerWorld world, int items, int seconds, Does does = Does.Succeed)
    {
        world.Nodes.ForEach(node => node.Break());
        world.Enqueue(items, does);
        world.Run(seconds);
        Assert.All(world.Items, item => Assert.NotEmpty(item.Attempts));
        world.Nodes.ForEach(node => node.Fault = null);
        AllSucceed(world, 10);
    }

    private static void OutageReadsLittle(WorkerWorld world)
    {
        world.Nodes[0].Break();
        world.Enqueue(1000);
        world.Run(10);
        (long read, int begun) = (world.Database.Keyspace.KeysRead, world.Begun.Count);
        world.Run(100);
        Assert.InRange(world.Begun.Count - begun, 99, 101);
        Assert.InRange(world.Database.Keyspace.KeysRead - read, 100, 5000);
    }

    private static void FewestAttemptsFirst(WorkerWorld world)
    {
        world.Nodes[0].Break();
        world.Enqueue(50);
        world.Run(40);
        Outage(world, items: 50, seconds: 55);
    }

    private static void NewItemsKeepFailing(WorkerWorld world)
    {
        Work[] first = world.Enqueue(10, Does.Fail);
        for (int i = 0; i < 200; i++)
        {
            world.Enqueue(2, Does.Fail);
            world.Run(1);
        }

        Assert.Empty(first.Except(world.DeadLetters()));
    }

    private static void LastAttemptsBesideLongItem(WorkerWorld world)
    {
        Work[] interrupted = world.Enqueue(7, Does.HangOnce);
        world.Run(1);
        world.Nodes[0].Kill();
        world.Enqueue(1, seconds: 600);
        Succeed(world, interrupted, 70);
    }

    private static void OneBrokenNode(WorkerWorld world)
    {
        world.Nodes[0].Break();
        world.Enqueue(300, seconds: 0.5);
        AllSucceed(world, 15);
    }

    private static void FlakyBesideBrokenNode(WorkerWorld world)
    {
        world.Nodes[1].Break();
        for (int i = 0; i < 60; i++)
        {
            world.Enqueue(1, Does.FailOnce, 0.2, delay: 1);
            world.Enqueue(4, Does.Succeed, 0.2, delay: 1);
        }

        Assert.True(world.Drains(60));
        Assert.InRange(world.DeadLetters().Count, 0, 10);
    }

    private static void JobBesideBrokenNode(WorkerWorld world)
    {
        world.Nodes[0].Break();
        Assert.True(world.Run(65, () => world.Nodes[1].JobAttempts == 1));
    }

    private static void GoodBehindBad(WorkerWorld world)
    {
        Work[] bad = world.Enqueue(100, Does.Fail);
        world.Run(3);
        Succeed(world, world.Enqueue(20), 0.2);
        Assert.True(world.Drains(210));
        Assert.Equal(bad, world.DeadLetters());
    }

    private static void FlakyBehindBad(WorkerWorld world)
    {
        world.Enqueue(120, Does.Fail);
        world.Run(0.5);
        Succeed(world, world.Enqueue(1, Does.FailOnce), 3);
    }

    private static void CancelDuringFailures(WorkerWorld world)
    {
        world.Nodes[0].Break();
        Work[] items = world.Enqueue(40);
        world.Run(3);
        Array.ForEach(items[..30], item => world.Cancel(item.Id));
        world.Nodes[0].Fault = null;
        AllSucceed(world, 5);
    }

    private static void RequeueWhileFailing(WorkerWorld world)
    {
        Work[] bad = world.Enqueue(70, Does.Fail);
        Assert.True(world.Drains(75));
        world.Call(async () => Assert.Equal(70, await world.Queue.RequeueAllAsync()));
        Assert.True(world.Drains(75));
        Assert.All(bad, item => Assert.Equal(4, item.Attempts.Count));
    }

    private static void ExactBackoff(WorkerWorld world)
    {
        Work[] bad = world.Enqueue(1, Does.Fail);
        Assert.True(world.Drains(2.5));
        Assert.Equal(12, bad[0].Attempts.Count);
    }

    private static void OwnRetries(WorkerWorld world)
    {
        world.Enqueue(300, Does.RetryTwice);
        world.Enqueue(300, Does.DeferTwice);
        AllSucceed(world, 10);
    }

    private static void RetriesBesideBusyNode(WorkerWorld world)
    {
        world.Enqueue(1, Does.HangOnce);
        world.Run(1);
        Succeed(world, world.Enqueue(60, Does.RetryTwice), 10);
    }

    private static void FullStore(WorkerWorld world)
    {
        world.Nodes[0].Fault = () => new DiskSpaceException("The store is full.");
        world.Enqueue(20);
        world.Run(20);
        world.Nodes[0].Fault = null;
        AllSucceed(world, 3);
    }

    private static void HandlerTimesOut(WorkerWorld world)
    {
        world.Enqueue(16, Does.HangOnce);
        AllSucceed(world, 13);
    }

    private static void LongHandler(WorkerWorld world)
    {
        world.Enqueue(1, seconds: 300);
        AllSucceed(world, 301);
        Assert.Single(world.Begun);
    }

    private static void HeavyItem(WorkerWorld world)
    {
        world.Enqueue(1, Does.NeedAllMemory, 1);
        for (int i = 0; i < 300; i++)
        {
            world.Enqueue(1, seconds: 1);
            world.Run(0.3);
        }

        AllSucceed(world, 120);
    }

    private static void FatalItem(WorkerWorld world)
    {
        Work[] fatal = world.Enqueue(1, Does.EndProcess, 0.1);
        world.Enqueue(30, seconds: 0.3);
        Assert.True(world.Drains(180));
        Assert.Equal(fatal, world.DeadLetters());
    }

    private static void ItemsBesideJobAfterKill(WorkerWorld world)
    {
        world.Enqueue(4, Does.HangOnce);
        Assert.True(world.Run(61, () => world.Nodes[0].JobAttempts == 1));
        world.Nodes[0].Kill();
        AllSucceed(world, 35);
        Assert.Equal(2, world.Nodes[0].JobAttempts);
    }

    private static void BacklogAfterKill(WorkerWorld world)
    {
        world.Enqueue(80, seconds: 5);
        world.Run(1);
        world.Nodes[0].Kill();
        AllSucceed(world, 54);
    }

    private static void NewItemsBesideLastAttempts(WorkerWorld world)
    {
        world.Enqueue(7, seconds: 20);
        world.Enqueue(1, seconds: 300);
        world.Run(1);
        world.Nodes[0].Kill();
        while (!world.Drains(3))
        {
            Succeed(world, world.Enqueue(1), 31);
            Assert.InRange(world.Now.TotalSeconds, 0, 600);
        }

        AllSucceed(world, 0);
    }

    private static void OrderAndDelay(WorkerWorld world)
    {
        world.Enqueue(1, delay: 5);
        world.Enqueue(100);
        AllSucceed(world, 5);
        Assert.Equal([.. Enumerable.Range(1, 100), 0], world.Begun);
    }

    private static void OrderUnderLightLoad(WorkerWorld world)
    {
        for (int i = 0; i < 30; i++)
        {
            world.Enqueue(5);
            world.Run(0.2);
        }

        AllSucceed(world, 1);
        Assert.Equal(Enumerable.Range(0, 150), world.Begun);
    }

    private static void CancelledAndPostponed(WorkerWorld world)
    {
        Work[] items = world.Enqueue(3, seconds: 5);
        world.Run(1);
        world.Cancel(items[1].Id);
        world.Enqueue(new Work(items[2].Id, Does.Succeed, 0) { Due = world.Now + TimeSpan.FromMinutes(1) });
        AllSucceed(world, 61);
        Assert.Equal([0, 3], world.Begun);
    }

    private static void StopReleases(WorkerWorld world)
    {
        world.Enqueue(8, Does.HangOnce);
        world.Enqueue(20);
        world.Run(1);
        world.Nodes[0].Stop();
        Assert.True(world.Run(10.5, () => world.Nodes[0].HasEnded));
        AllSucceed(world, 3);
    }

    private static void DropUnderWorker(WorkerWorld world)
    {
        for (int round = 0; round < 3; round++)
        {
            world.Enqueue(1, Does.FailOnce);
            AllSucceed(world, 2);
            world.Call(() => world.Collections.DropAsync(world.Definition));
        }

        world.Run(1);
        Assert.Empty(world.Database.Keyspace.Under(world.Queue.Store.Keys.Workers));
    }

    /// <summary>A program and its settings. Times are seconds; 0 means no timeout, or no job.</summary>
    private sealed record Situation(
        Action<WorkerWorld> Play,
        int Attempts = 10,
        int Nodes = 1,
        int Slots = 8,
        double RetryDelay = 1,
        double Timeout = 0,
        int JobAttempts = 0);
}
