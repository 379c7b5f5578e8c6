namespace HarmonyDB.Simulation;

/// <summary>Routine operations on nodes in an Akka.Cluster. As Kubernetes does, they wait only for readiness.</summary>
internal sealed class Rollouts(Orchestrator world, SimulatedRandom random)
{
    private const int MaxNodes = 7;

    private readonly List<VolumeImage> _retired = [];

    private List<SimulatedNode> Nodes => world.Production.Nodes;

    private int Voters => world.Simulation.Settings.Akka!.Voters;

    public void Restart() => Replace(keepsVolume: true);

    public void Wipe() => Replace(keepsVolume: false);

    public void Surge()
    {
        SimulatedNode old = random.Pick(Nodes);
        world.AwaitReady(Start(null));
        Retire(old);
    }

    public void ScaleOut()
    {
        _retired.RemoveAll(volume => volume.Timeline != world.Production.Timeline);
        if (Nodes.Count < MaxNodes)
        {
            VolumeImage? volume = _retired.Count > 0 && random.Chance(700) ? random.Pick(_retired) : null;
            _retired.RemoveAll(retired => retired == volume);
            world.AwaitReady(Start(volume));
        }
    }

    public void ScaleIn() => Retire([.. Shuffled().Take(random.Next(Nodes.Count - Voters + 1))]);

    public void BlueGreen()
    {
        SimulatedNode[] blue = [.. Nodes];
        world.AwaitReady([.. Enumerable.Range(0, Voters).Select(_ => Start(null))]);
        Retire(blue);
    }

    public void RestartAll() => StartAll(EndAll());

    public void Restore()
    {
        int restored = random.Chance(500) ? 1 : Voters;
        VolumeImage?[] volumes =
            [.. Enumerable.Range(0, Voters).Select(i => i < restored ? world.Restore(world.Leader) : null)];
        EndAll();
        world.Production.EndTimeline();
        StartAll(volumes);
    }

    private void Replace(bool keepsVolume)
    {
        SimulatedNode node = random.Pick(Nodes);
        End(node);
        VolumeImage volume = node.Unmount();
        world.AwaitReady(Start(keepsVolume ? volume : null, random.Chance(500) ? node : null));
    }

    // Addresses are used again, by other volumes too.
    private SimulatedNode Start(VolumeImage? volume, SimulatedNode? at = null)
    {
        SimulatedNode[] free = [.. world.Simulation.Nodes.Where(node => !node.Folder.IsInUse)];
        return world.Start(volume, at ?? (free.Length > 0 && random.Chance(300) ? random.Pick(free) : null));
    }

    private void StartAll(VolumeImage?[] volumes)
    {
        bool isOrdered = random.Chance(500);
        foreach (VolumeImage? volume in volumes)
        {
            Start(volume);
            world.AwaitReady(isOrdered ? [.. Nodes] : []);
        }

        // Without a quorum a node is ready, so that the next one is started. With one, all become ready again.
        world.AwaitReads([.. Nodes]);
    }

    private void Retire(params SimulatedNode[] nodes)
    {
        world.Stop(nodes);
        _retired.AddRange(nodes.Select(node => node.Unmount()));
    }

    private void End(params SimulatedNode[] nodes)
    {
        world.Stop(random.Chance(500) ? nodes : []);
        world.Kill(nodes);
        world.Run(random.Next(3000) / 1000.0);
    }

    private VolumeImage[] EndAll()
    {
        End([.. Nodes]);
        return [.. Shuffled().Select(node => node.Unmount())];
    }

    private SimulatedNode[] Shuffled() => [.. Nodes.OrderBy(_ => random.NextUInt64())];
}
