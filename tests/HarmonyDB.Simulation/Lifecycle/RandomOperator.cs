using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// Restarts, moves, wipes, scales, clones and restores a <see cref="Deployment"/> at random, and waits only for the
/// readiness check. After each operation the database must serve, with every acknowledged write.
/// </summary>
internal sealed class RandomOperator
{
    private const int Operations = 12;
    private const int MinPods = 3;
    private const int MaxPods = 6;

    private readonly Deployment _world;
    private readonly List<Pod> _pods = [];
    private readonly List<Volume> _retired = [];
    private readonly List<string> _freeAddresses = [];

    private RandomOperator(ulong seed) =>
        _world = new Deployment(seed) { ReplaceAfter = TimeSpan.FromSeconds(seed % 2 == 0 ? 20 : 600) };

    /// <summary>Runs a seed.</summary>
    /// <returns>The trace.</returns>
    /// <exception cref="SimulationFailedException">Something was found.</exception>
    public static IReadOnlyList<string> Run(ulong seed)
    {
        var run = new RandomOperator(seed);
        run.Run();
        return run._world.Trace;
    }

    private void Run()
    {
        Action[] operations =
        [
            Restart, Restart, Wipe, Surge, ScaleOut, ScaleOut, ScaleIn, BlueGreen, RestartAll, Restore, Stray,
            CloneBeside, Staging,
        ];
        StartAll([.. Enumerable.Repeat<Volume?>(null, MinPods)]);
        _world.CheckServes(seconds: 30);
        for (int i = 0; i < Operations; i++)
        {
            Action operation = operations[_world.Draw(operations.Length)];
            _world.Note($"== {operation.Method.Name}");
            operation();
            _world.CheckServes();
            if (_pods.Find(pod => !pod.IsRunning) is { } stopped)
            {
                throw _world.Failure($"{stopped} has stopped");
            }
        }

        _world.RunUntil("health", () => _pods.TrueForAll(pod => pod.Health.Level == HealthLevel.Healthy), seconds: 90);
        _world.RunUntil("three voters that run", () => _world.Leader?.View.Configuration!.Members
            .Where(member => !member.IsLearner).ToArray() is { Length: 3 } voters
            && voters.All(voter =>
                _pods.Exists(pod => pod.View.Identity.BirthId == voter.BirthId && voter.IsAt(pod.Address))));
    }

    private void Restart()
    {
        Pod pod = End(Any());
        AwaitReady(Start(pod.Volume, _world.Draw(2) == 0 ? pod.Address : null));
    }

    private void Wipe()
    {
        Pod pod = End(Any());
        AwaitReady(Start(null, _world.Draw(2) == 0 ? pod.Address : null));
    }

    private void Surge()
    {
        Pod old = Any();
        AwaitReady(Start(null));
        Stop(old);
    }

    private void ScaleOut()
    {
        if (_pods.Count < MaxPods)
        {
            Volume? volume = _retired.Count > 0 && _world.Draw(3) > 0 ? Take(_retired) : null;
            AwaitReady(Start(volume));
        }
    }

    private void ScaleIn()
    {
        Pod[] leaving = [.. _pods.OrderBy(_ => _world.NextId()).Take(_world.Draw(_pods.Count - MinPods + 1))];
        _retired.AddRange(leaving.Select(pod => pod.Volume));
        Stop(leaving);
    }

    private void BlueGreen()
    {
        Pod[] blue = [.. _pods];
        AwaitReady([.. Enumerable.Range(0, MinPods).Select(_ => Start(null))]);
        Stop(blue);
    }

    private void RestartAll()
    {
        Volume[] volumes = [.. _pods.Select(pod => pod.Volume).OrderBy(_ => _world.NextId())];
        EndAll();
        StartAll(volumes);
        _world.CheckServes(seconds: 30);
        AwaitReading();
    }

    private void Restore()
    {
        Volume backup = _world.Leader!.Volume.Clone();
        EndAll();
        _retired.Clear();
        _world.Acknowledged.IntersectWith(backup.Writes.Select(write => BitConverter.ToUInt64(write.Payload.Span)));
        int restored = _world.Draw(2) == 0 ? 1 : MinPods;
        StartAll([.. Enumerable.Range(0, MinPods)
            .Select(i => i < restored ? Volume.Restore(backup, _world.NewBirthId(), _world.NextId()) : null)]);
        _world.CheckServes(seconds: 30);
        AwaitReading();
    }

    // A restored backup ranks above its source, and has a quorum by itself.
    private void Stray() =>
        ExpectStop(Volume.Restore(_world.Leader!.Volume, _world.NewBirthId(), _world.NextId()), "Two databases");

    private void CloneBeside() => ExpectStop(Any().Volume.Clone(), "is a copy");

    private void Staging()
    {
        var settings = new PodSettings { Cluster = new AkkaClusterModel() };
        Pod[] clones = [.. _pods.Select(pod => _world.Start(pod.Volume.Clone(), settings: settings))];
        _world.Delivers = (from, send) => clones.Contains(from) && !clones.Any(clone => clone.Address == send.Address)
            ? throw _world.Failure($"The clone {from} contacted {send.Address}")
            : true;
        _world.RunUntil("the clones to serve", () => clones.Count(clone => clone.CanRead) >= 2);
        _world.Run(TimeSpan.FromSeconds(2));
        Array.ForEach(clones, clone => clone.Kill());
    }

    private void ExpectStop(Volume volume, string reason)
    {
        Entry[] log = [.. volume.Log];
        Pod pod = _world.Start(volume);
        _world.RunUntil($"{pod.Address} to stop", () => !pod.IsRunning);
        if (pod.StopReason?.Contains(reason, StringComparison.Ordinal) != true || !volume.Log.SequenceEqual(log))
        {
            throw _world.Failure($"{pod} has another reason, or changed its log");
        }
    }

    private Pod Any() => _pods[_world.Draw(_pods.Count)];

    private T Take<T>(List<T> items)
    {
        T item = items[_world.Draw(items.Count)];
        items.Remove(item);
        return item;
    }

    // Addresses are used again, by other volumes too.
    private Pod Start(Volume? volume, string? address = null)
    {
        address ??= _freeAddresses.Count > 0 && _world.Draw(3) == 0 ? Take(_freeAddresses) : _world.NewAddress();
        _freeAddresses.Remove(address);
        _pods.Add(_world.Start(volume, address));
        return _pods[^1];
    }

    private void StartAll(Volume?[] volumes)
    {
        bool isOrdered = _world.Draw(2) == 0;
        foreach (Volume? volume in volumes)
        {
            Start(volume);
            if (isOrdered)
            {
                AwaitReady([.. _pods]);
            }
        }

        AwaitReady([.. _pods]);
    }

    private Pod End(Pod pod)
    {
        if (_world.Draw(2) == 0)
        {
            Stop(pod);
        }
        else
        {
            Kill(pod);
        }

        _world.Run(_world.Draw(0, 3000));
        return pod;
    }

    private void EndAll()
    {
        if (_world.Draw(2) == 0)
        {
            Stop([.. _pods]);
        }

        Array.ForEach([.. _pods], Kill);
        _world.Run(TimeSpan.FromSeconds(1));
    }

    private void Kill(Pod pod)
    {
        _world.Note($"{pod.Address} is killed");
        pod.Kill();
        Forget(pod);
    }

    private void Stop(params Pod[] pods)
    {
        _world.Stop(pods);
        Array.ForEach(pods, Forget);
    }

    private void Forget(Pod pod)
    {
        _pods.Remove(pod);
        _freeAddresses.Add(pod.Address);
    }

    private void AwaitReady(params Pod[] pods) => _world.RunUntil("readiness", () => pods.All(pod => pod.IsReady));

    // Without a quorum a pod is ready, so that the next one is started. Once there is one, all become ready again.
    private void AwaitReading() => _world.RunUntil("reads", () => _pods.TrueForAll(pod => pod.CanRead && pod.IsReady));
}
