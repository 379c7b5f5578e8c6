using System.Diagnostics;

namespace HarmonyDB.Faults.Lifecycle;

/// <summary>
/// What Kubernetes and Cluster Bootstrap do for an application: it restarts pods that end by themselves, and lets new
/// ones join the Akka.Cluster that runs. It knows nothing of the database but the readiness check.
/// </summary>
internal sealed class Deployment(LifecycleHistory history, int seed, CancellationToken stopping) : IDisposable
{
    private const int MaxCrashesPerWait = 9;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan JoinInterval = TimeSpan.FromSeconds(2);

    private readonly List<Pod> _created = [];
    private readonly List<Pod> _pods = [];
    private readonly Dictionary<Pod, long> _askedToJoin = [];
    private Pod? _founder;

    /// <summary>The directory with the pods' data and logs. The caller deletes it.</summary>
    public string Root { get; } = Directory.CreateTempSubdirectory("harmony-lifecycle-").FullName;

    /// <summary>The pods that should be running.</summary>
    public IReadOnlyList<Pod> Pods => _pods;

    public int Starts { get; private set; }

    /// <summary>How often a pod ended by itself.</summary>
    public int Crashes { get; private set; }

    /// <summary>How often a pod was killed at the end of its grace period.</summary>
    public int SlowStops { get; private set; }

    /// <summary>A new pod, which is not started yet.</summary>
    public Pod Create()
    {
        _created.Add(new Pod($"p{_created.Count + 1}", Root, Transports.Of(seed)));
        return _created[^1];
    }

    public void Start(Pod pod)
    {
        _pods.Add(pod);
        Launch(pod);
    }

    /// <summary>Stops pods at the same time, and returns once all their reports are recorded.</summary>
    public async Task StopAsync(Pod[] pods, bool isGraceful)
    {
        _pods.RemoveAll(pods.Contains);
        if (isGraceful)
        {
            Array.ForEach(pods, pod => pod.Process!.Send("stop"));
            var waited = Stopwatch.StartNew();
            await UntilAsync("pods stop", () => !pods.Any(pod => pod.IsRunning) || waited.Elapsed > GracePeriod);
            SlowStops += pods.Count(pod => pod.IsRunning);
        }

        Array.ForEach(pods, pod => pod.Process!.Kill());
    }

    public Task ReadyAsync() => UntilAsync("all pods are ready", () => _pods.All(pod => pod.IsReady));

    /// <summary>Looks after the pods until a condition holds.</summary>
    /// <exception cref="InvalidOperationException">A second database has served, or pods keep ending.</exception>
    /// <exception cref="TimeoutException">It does not hold within two minutes.</exception>
    public async Task UntilAsync(string what, Func<bool> condition)
    {
        int crashesBefore = Crashes;
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(50, stopping))
        {
            if (history.SecondDatabase is { } violation)
            {
                throw new InvalidOperationException(violation);
            }

            foreach (Pod ended in _pods.Where(pod => !pod.IsRunning))
            {
                Console.WriteLine($"    {ended.Name} ended by itself");
                Crashes++;
                if (Crashes - crashesBefore > MaxCrashesPerWait)
                {
                    throw new InvalidOperationException($"{ended.Name} keeps ending, while waiting until {what}.");
                }

                Launch(ended);
            }

            Discover();
            if (condition())
            {
                return;
            }

            if (waited.Elapsed > Limit)
            {
                throw new TimeoutException($"Waited {Limit} in vain until {what}.");
            }
        }
    }

    public void Dispose() => _created.ForEach(pod => pod.Dispose());

    private void Launch(Pod pod)
    {
        if (_founder == pod)
        {
            _founder = null;
        }

        _askedToJoin.Remove(pod);
        pod.Start((seed % 100_000 * 10_000) + ++Starts, history.Record);
    }

    // A new Akka.Cluster is formed only if no member of an old one runs, not even one that is stopping.
    private void Discover()
    {
        if (_founder is not { IsRunning: true } && !_created.Any(pod => pod.IsUp) && _pods is [Pod first, ..])
        {
            _founder = first;
            first.Process!.Send($"join {first.Address}");
        }

        if (_pods.Find(pod => pod.IsUp) is not { } member)
        {
            return;
        }

        foreach (Pod pod in _pods.Where(pod => !pod.IsUp))
        {
            if (!_askedToJoin.TryGetValue(pod, out long asked) || Stopwatch.GetElapsedTime(asked) > JoinInterval)
            {
                _askedToJoin[pod] = Stopwatch.GetTimestamp();
                pod.Process!.Send($"join {member.Address}");
            }
        }
    }
}
