using System.Globalization;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// Pods whose members come from Akka.Cluster, with their network and a client, in one thread and in simulated time.
/// It checks all the time that at most one database serves in an Akka.Cluster, and that a term has one leader.
/// </summary>
internal sealed class Deployment(ulong seed)
{
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(20);

    private readonly SeededRandomSource _random = new(seed);
    private readonly PriorityQueue<(Pod From, SendEffect Send), (TimeSpan At, long Order)> _network = new();
    private readonly Dictionary<(AkkaClusterModel, ulong ClusterId, Term Term), ulong> _leaders = [];
    private readonly List<Pod> _running = [];
    private long _sent;
    private long _steps;
    private int _addresses;
    private ulong _lastWrite;

    public TimeSpan Now { get; private set; }

    public TimeSpan ReplaceAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The Akka.Cluster of production. Only its pods get writes.</summary>
    public AkkaClusterModel Cluster { get; } = new();

    public IEnumerable<Pod> Pods => _running.Where(pod => pod.IsRunning);

    public HashSet<ulong> Acknowledged { get; } = [];

    /// <summary>What the operator did and the pods logged.</summary>
    public List<string> Trace { get; } = [];

    /// <summary>Sees each message; false drops it.</summary>
    public Func<Pod, SendEffect, bool> Delivers { get; set; } = (_, _) => true;

    /// <summary>The leader in production; null if there is none.</summary>
    public Pod? Leader =>
        Pods.Where(pod => pod.Cluster == Cluster && pod.View.IsLeader).MaxBy(pod => pod.View.Term.Value);

    public ulong NextId() => _random.NextUInt64() | 1;

    public int Draw(int count) => (int)(_random.NextUInt64() % (ulong)count);

    public TimeSpan Draw(int minMilliseconds, int maxMilliseconds) =>
        TimeSpan.FromMilliseconds(minMilliseconds + Draw(maxMilliseconds - minMilliseconds));

    public Guid NewBirthId() => new([.. BitConverter.GetBytes(NextId()), .. BitConverter.GetBytes(NextId())]);

    public string NewAddress() => string.Create(CultureInfo.InvariantCulture, $"pod{++_addresses}:4053");

    public void Note(string text) =>
        Trace.Add(string.Create(CultureInfo.InvariantCulture, $"{Now.TotalSeconds,7:F2} {text}"));

    /// <summary>Starts a pod, by default with an empty volume at a new address.</summary>
    public Pod Start(Volume? volume = null, string? address = null, PodSettings? settings = null)
    {
        var pod = new Pod(this, address ?? NewAddress(), volume ?? new Volume(NewBirthId()), settings ?? new());
        Note($"{pod.Address} starts as member {pod.Volume.Identity.MemberId} of {pod.Volume.Identity.ClusterId:x}");
        _running.Add(pod);
        return pod;
    }

    /// <summary>Starts pods with empty volumes, and waits until they serve.</summary>
    public Pod[] Bootstrap(int count, PodSettings? settings = null)
    {
        Pod[] pods = [.. Enumerable.Range(0, count).Select(_ => Start(settings: settings))];
        RunUntil("the first start", () => pods.All(pod => pod.CanRead && pod.IsReady));
        Run(TimeSpan.FromSeconds(1));
        return pods;
    }

    /// <summary>Stops pods gracefully, all at once.</summary>
    public void Stop(params Pod[] pods)
    {
        Note($"{string.Join(", ", pods.Select(pod => pod.Address))} leave");
        Array.ForEach(pods, pod => pod.Leave());
        RunUntil("a graceful stop", () => !pods.Any(pod => pod.IsRunning));
    }

    public void Send(Pod from, SendEffect send)
    {
        if (Delivers(from, send) && Draw(100) > 0)
        {
            _network.Enqueue((from, send), (Now + Draw(0, 30), _sent++));
        }
    }

    /// <summary>The pod that a view takes for its leader, if that one leads.</summary>
    public Pod? LeaderOf(ReplicaView view) => view.IsLeader
        ? Pods.FirstOrDefault(pod => pod.Address == view.Identity.RaftAddress)
        : Pods.FirstOrDefault(pod => pod.Address == view.LeaderAddress && pod.View.IsLeader);

    public void Run(TimeSpan time)
    {
        for (TimeSpan end = Now + time; Now < end;)
        {
            Step();
        }
    }

    /// <exception cref="SimulationFailedException">The condition did not come about.</exception>
    public void RunUntil(string what, Func<bool> condition, int seconds = 60)
    {
        for (TimeSpan end = Now + TimeSpan.FromSeconds(seconds); !condition(); Step())
        {
            if (Now > end)
            {
                throw Failure($"Waited {seconds} s for {what}");
            }
        }
    }

    /// <summary>Waits for a write to be acknowledged, and finds all earlier ones in the leader's log.</summary>
    public void CheckServes(int seconds = 5)
    {
        ulong before = _lastWrite;
        RunUntil("a write", () => Leader is not null && Acknowledged.Any(write => write > before), seconds);
        IEnumerable<Entry> log = Leader!.Volume.Log.Where(entry => entry.Kind == EntryKind.Command);
        int lost = Acknowledged.Except(log.Select(entry => BitConverter.ToUInt64(entry.Payload.Span))).Count();
        if (lost > 0)
        {
            throw Failure($"{lost} acknowledged writes are lost");
        }
    }

    public SimulationFailedException Failure(string text) => new(
        $"Seed {seed}: {text}.\n{string.Join('\n', Trace.TakeLast(60))}\n{string.Join('\n', Pods)}\n"
        + $"{Leader?.View.Configuration?.ToMessage()}");

    private void Step()
    {
        Now += StepTime;
        while (_network.TryPeek(out (Pod From, SendEffect Send) next, out (TimeSpan At, long) due) && due.At <= Now)
        {
            _network.Dequeue();
            _running.Find(pod => pod.IsRunning && pod.Address == next.Send.Address)
                ?.Receive(next.Send.Message, next.From.Address);
        }

        _running.RemoveAll(pod => !pod.IsRunning);
        _running.ForEach(pod => pod.Step());
        if (++_steps % 5 == 0)
        {
            foreach (AkkaClusterModel cluster in _running.Select(pod => pod.Cluster).Append(Cluster).Distinct())
            {
                cluster.Step(Now);
            }

            Check();
        }

        if (_steps % 25 == 0)
        {
            Leader?.Propose(++_lastWrite);
        }
    }

    private void Check()
    {
        (Pod Pod, ReplicaView View)[] serving =
            [.. Pods.Select(pod => (pod, pod.View)).Where(p => !p.View.Leader.IsNone)];
        foreach ((Pod pod, ReplicaView view) in serving)
        {
            if (serving.Any(other => other.Pod.Cluster == pod.Cluster
                && other.View.Identity.ClusterId != view.Identity.ClusterId))
            {
                throw Failure("Two databases serve in one Akka.Cluster");
            }

            var key = (pod.Cluster, view.Identity.ClusterId, view.Term);
            if (!_leaders.TryAdd(key, view.Leader.Value) && _leaders[key] != view.Leader.Value)
            {
                throw Failure($"Term {view.Term} has two leaders");
            }
        }
    }
}
