using HarmonyDB.DataFolder;

namespace HarmonyDB.Simulation;

/// <summary>
/// Reverted, cloned and stray volumes. Each mishap begins and ends with all voters of production running.
/// </summary>
internal sealed class VolumeMishaps(Orchestrator world, SimulatedRandom random)
{
    /// <summary>A follower starts from a snapshot that lacks entries which it has acknowledged.</summary>
    public void RevertFollower()
    {
        SimulatedNode follower = random.Pick(world.Followers);
        VolumeImage old = follower.Snapshot();
        Write();
        if (follower != world.Leader)
        {
            world.Kill(follower);
            world.Run(random.Next(2000) / 1000.0);
            world.AwaitReads(world.Start(old, follower, follower.Profile));
        }
    }

    /// <summary>
    /// All volumes go back to snapshots of different moments. The newest starts last, or with the others.
    /// </summary>
    public void RevertAll() => RevertAll(isNewestLate: random.Chance(600));

    /// <inheritdoc cref="RevertAll()"/>
    public void RevertAll(bool isNewestLate)
    {
        // A member that was just removed may still run.
        Raft.Configuration members = world.Leader.Raft!.Configuration;
        SimulatedNode newest = random.Pick(world.Followers);
        SimulatedNode[] older =
            [.. world.Running.Where(node => node != newest && node.CanRead && members.IsMember(node.Raft!.Id))];
        VolumeImage[] volumes = Array.ConvertAll(older, node =>
        {
            world.Run(random.Next(200) / 1000.0);
            return node.Snapshot();
        });
        Write();
        if (random.Chance(500))
        {
            // The older volumes will use this term again.
            world.Simulation.Operators.Transfer(world.Leader, default);
            Write();
        }

        VolumeImage last = newest.Snapshot();
        world.Kill(world.Running);
        world.Production.EndTimeline();

        // No connection outlives both its ends, so the messages in flight are lost.
        world.Run(seconds: 3);
        SimulatedNode[] started = [.. older.Zip(volumes, (node, volume) => world.Start(volume, node, node.Profile))];
        if (isNewestLate)
        {
            world.AwaitWrite(seconds: 60);
            world.Run(random.Next(6000) / 1000.0);
        }

        world.Start(last, newest, newest.Profile);
        foreach (SimulatedNode node in started.Prepend(newest))
        {
            world.Await("a reverted node to serve or stop", () => node.CanRead || !node.IsUp);
            if (!node.IsUp)
            {
                ExpectStop(node);
                Empty(node);
            }
        }
    }

    /// <summary>A clone starts beside its original.</summary>
    public void CloneBeside() => Reject(world.Start(random.Pick(world.Running).Snapshot()));

    /// <summary>A restored backup starts beside its source. It has a quorum by itself.</summary>
    public void StrayRestore() => Reject(world.Start(world.Restore(world.Leader)));

    /// <summary>The last node of a staging that was cloned from production gets production's seeds.</summary>
    public void StagingReturns()
    {
        (VolumeImage volume, SimulatedNode node) = ShrinkStaging();
        Reject(world.Start(volume, random.Chance(500) ? node : null));
    }

    /// <summary>The same at a full restart. Each side has a majority, so the operator may have to choose.</summary>
    public void StagingAtFullRestart()
    {
        SimulatedNode clone = RestartBeside(ShrinkStaging().Volume, areUpTogether: true);
        world.RunUntil(() => !clone.IsUp, seconds: 20);
        world.Production.Cluster.MinMembers = 1;
        world.Stop(clone);
        clone.Unmount();
    }

    /// <summary>All of production restarts, beside one of the three volumes of an older database.</summary>
    public void StrayAtFullRestart()
    {
        Site staging = world.NewSite();
        world.Bootstrap(3, world.Simulation.NewProfile(staging) with { ExpectedVoters = 3 });
        SimulatedNode stray = RestartBeside(Close(staging)[0], areUpTogether: random.Chance(700));
        world.Await("the stray node to stop", () => !stray.IsUp);
        world.Production.Cluster.MinMembers = 1;
        Reject(stray);
    }

    private (VolumeImage Volume, SimulatedNode Node) ShrinkStaging()
    {
        Site staging = world.NewSite();
        var profile = new NodeProfile(staging) { ExpectedVoters = 1, ReplaceAfter = TimeSpan.FromSeconds(5) };
        SimulatedNode[] clones = [.. world.Running.Select(node => world.Start(node.Snapshot(), profile: profile))];
        world.Simulation.Network.Delivers = (from, to, _) => from.Site != staging || clones.Contains(to)
            ? true
            : throw new SimulationFailedException($"The clone n{from.Number + 1} contacts n{to.Number + 1}.");
        world.Await(
            "one voter in staging",
            () => staging.Leader?.Raft!.Configuration is { Voters.Length: 1, IsJoint: false });
        SimulatedNode kept = staging.Leader!;
        world.Stop([.. clones.Where(clone => clone != kept)]);
        world.Await("staging to shrink", () => kept.View.Configuration!.Members.Count == 1);
        world.Stop(kept);
        world.Simulation.Network.Delivers = null;
        return (Close(staging)[Array.IndexOf(clones, kept)], kept);
    }

    private SimulatedNode RestartBeside(VolumeImage volume, bool areUpTogether)
    {
        SimulatedNode[] nodes = world.Running;
        world.Kill(nodes);
        world.Production.Cluster.MinMembers = areUpTogether ? nodes.Length + 1 : 1;
        Array.ForEach(nodes, node => node.Start());
        return world.Start(volume);
    }

    private void Write()
    {
        world.AwaitWrite();
        world.Run(random.Between(500, 2000) / 1000.0);
        world.AwaitWrite();
    }

    private VolumeImage[] Close(Site site)
    {
        SimulatedNode[] nodes = [.. site.Nodes];
        world.Kill(nodes);
        site.EndTimeline();
        return Array.ConvertAll(nodes, node => node.Unmount());
    }

    private void Reject(SimulatedNode node)
    {
        ExpectStop(node);
        node.Unmount();
    }

    // It keeps its files, however often its supervisor starts it.
    private void ExpectStop(SimulatedNode node)
    {
        Guid birthId = node.Folder.BirthId;
        for (int i = 0; i < 2; i++)
        {
            node.Start();
            world.Await($"n{node.Number + 1} to stop", () => !node.IsUp || node.CanRead);
            world.Require(!node.IsUp, $"n{node.Number + 1} serves (rule 1)");
        }

        StoredIdentity identity = node.Snapshot().Identity!;
        world.Require(identity.BirthId == birthId && !identity.IsRemoved, $"n{node.Number + 1} gave up its files");
    }

    // A listed member would have to be removed and added, which the random faults cover.
    private void Empty(SimulatedNode node)
    {
        node.Wipe();
        if (world.Simulation.Settings.Akka is not null)
        {
            node.Start();
            world.AwaitReads(node);
        }
    }
}
