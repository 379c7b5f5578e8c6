namespace HarmonyDB.Simulation;

/// <summary>
/// Puts a healthy cluster through random rollouts, mishaps and outages, one at a time. After each it must take a write.
/// </summary>
internal sealed class RandomOperator
{
    private const long TicksPerOperation = 5 * TimeSpan.TicksPerSecond;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedRandom _random;
    private readonly Orchestrator _world;
    private readonly Action[] _rollouts = [];
    private readonly List<Action> _accidents;

    /// <summary>Selects the operations that the seed's settings allow.</summary>
    public RandomOperator(ClusterSimulation simulation, SimulatedRandom random)
    {
        _simulation = simulation;
        _random = random;
        _world = new Orchestrator(simulation, random);
        var volumes = new VolumeMishaps(_world, random);
        var outages = new Outages(_world, random);
        _accidents = [volumes.RevertFollower, volumes.RevertAll];
        if (simulation.Settings.Faults.Contains(FaultKind.Snapshot))
        {
            _accidents.AddRange([outages.FullFollower, outages.FullFollowerInQuorum]);
        }

        if (simulation.Settings.Akka is { } akka)
        {
            var rollouts = new Rollouts(_world, random);
            _rollouts =
            [
                rollouts.Restart, rollouts.Restart, rollouts.Wipe, rollouts.Surge, rollouts.ScaleOut, rollouts.ScaleOut,
                rollouts.ScaleIn, rollouts.BlueGreen, rollouts.RestartAll, rollouts.Restore,
            ];
            _accidents.AddRange(
            [
                volumes.CloneBeside, volumes.StrayRestore, volumes.StagingReturns, volumes.StagingAtFullRestart,
                volumes.StrayAtFullRestart, outages.CrashWhileNewcomerCopies, outages.BrokenLink,
                outages.PartialPartition, outages.Partition,
            ]);
            _accidents.AddRange(akka.HasZones ? [outages.ZoneOutage, outages.ZoneOutage] : []);
        }
    }

    /// <summary>The names of the operations that it has completed.</summary>
    public List<string> Completed { get; } = [];

    /// <exception cref="SimulationFailedException">Something was found.</exception>
    public void Run()
    {
        long count = _simulation.Settings.DurationTicks / TicksPerOperation;
        if (_simulation.Settings.Akka is null)
        {
            // Nothing replaces the listed members that the random faults have destroyed.
            if (count > 1 && _world.Voters.Length >= 3 && _world.Followers.Length == _world.Voters.Length - 1)
            {
                _world.AwaitReads([.. _world.Leader.View.Configuration!.Members
                    .Select(_simulation.Quorums.HolderOf).OfType<SimulatedNode>()]);
                Run(_random.Pick(_accidents));
            }

            return;
        }

        _world.AwaitVoters();
        for (int i = 0; i < count; i++)
        {
            if (_random.Chance(600))
            {
                Run(_random.Pick(_rollouts));
            }
            else
            {
                _world.AwaitVoters();
                Run(_random.Pick(_accidents));
                _world.AwaitVoters();
            }

            _world.Require(_world.Production.Nodes.TrueForAll(node => node.IsUp), "A node has stopped");
        }

        _world.AwaitVoters();
        _world.AwaitHealth();
    }

    private void Run(Action operation)
    {
        _simulation.Note(-1, $"== {operation.Method.Name}");
        try
        {
            operation();
            _world.AwaitWrite();
        }
        catch (SimulationFailedException failure)
        {
            throw new SimulationFailedException($"{operation.Method.Name}: {failure.Message}", failure.InnerException);
        }

        Completed.Add(operation.Method.Name);
    }
}
