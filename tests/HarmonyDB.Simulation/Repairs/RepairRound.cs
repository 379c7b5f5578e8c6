using HarmonyDB.Messages;

namespace HarmonyDB.Simulation;

/// <summary>
/// Damages any of the members beside other faults, and checks progress: the cluster takes writes meanwhile, a sound
/// member leads, and in the end all are intact under their old ids.
/// </summary>
internal sealed class RepairRound(Orchestrator world, SimulatedRandom random)
{
    private const int SecondsOfFaults = 16;

    /// <summary>The faults beside the damage.</summary>
    [Flags]
    public enum Beside
    {
        Nothing = 0,

        /// <summary>The last member is down, if the others are a quorum.</summary>
        MemberDown = 1,

        /// <summary>The power fails in each member's repair.</summary>
        Crash = 2,

        /// <summary>The second and the last member have no room for a copy beside their store.</summary>
        FullDisk = 4,

        /// <summary>A member is added.</summary>
        NewMember = 8,

        /// <summary>The members without damage run a release before 0.8.0.</summary>
        OlderRelease = 16,
    }

    /// <summary>Writes until the stores have some size, and the logs are compacted if the seed does that.</summary>
    public void Age()
    {
        world.Production.Timeline.Load.Begin(LoadSettings.OperationsPerSecond);
        bool compacts = world.Simulation.Settings.RetainLogBytes == 0;
        world.Await("an old cluster", () => world.Production.Nodes.TrueForAll(node =>
            node.Files is { Keyspace.Revision: > 600 } files && (files.Log.FirstIndex > 1 || !compacts)), seconds: 120);
        world.Production.Timeline.Load.Begin(LoadSettings.QuietOperationsPerSecond);
        world.AwaitVoters();
        world.Run(seconds: 2);
    }

    /// <summary>Runs a round with random damage and up to two other faults.</summary>
    public void RunRandom()
    {
        Rot[] kinds = [Rot.None, Rot.None, Rot.History, Rot.History, Rot.History, .. Enum.GetValues<Rot>()];
        Rot[] rots = [.. world.Voters.Select(_ => random.Pick(kinds))];

        // One member keeps a state. A member without a configuration cannot lead, so it needs a sound one.
        Rot worst = rots.Contains(Rot.MissingFiles) ? Rot.LogAtStart : Rot.LatentHistory;
        rots[random.Next(rots.Length)] = random.Pick(Array.FindAll(kinds, kind => kind <= worst));
        Run(rots, random.Pick(Enum.GetValues<Beside>()) | random.Pick(Enum.GetValues<Beside>()));
    }

    /// <summary>Runs a round.</summary>
    /// <param name="rots">The damage of each voter, the leader's first.</param>
    /// <param name="beside">The other faults.</param>
    public void Run(Rot[] rots, Beside beside)
    {
        world.Simulation.Note(-1, $"== {string.Join(", ", rots)}; beside {beside}");
        Member[] members =
        [
            .. world.Followers.Prepend(world.Leader)
                .Zip(rots, (node, rot) => new Member(node, rot, new RottingDisk(world, node, random))),
        ];
        try
        {
            Strike(members, beside);
            CheckProgress(members, beside);
            CheckRepair(members);
        }
        catch (SimulationFailedException failure)
        {
            throw new SimulationFailedException($"{string.Join(", ", members)}; beside {beside}: {failure.Message}");
        }
    }

    private void Strike(Member[] members, Beside beside)
    {
        foreach ((SimulatedNode node, Rot rot, RottingDisk disk) in members)
        {
            node.IsOlderRelease = beside.HasFlag(Beside.OlderRelease) && rot == Rot.None;
            node.OperationsUntilCutInRepair = beside.HasFlag(Beside.Crash) ? 1 + random.Next(40) : null;
            disk.Strike(rot);
        }

        foreach (Member full in beside.HasFlag(Beside.FullDisk) ? Cramped(members) : [])
        {
            full.Node.Disk.Fill(world.Running.Max(node => node.Files!.MeasureSpace().UsedBytes) * 9 / 10);
        }

        if (beside.HasFlag(Beside.MemberDown) && members is [_, _, .., var last])
        {
            // No start copes with a corrupt identity.
            RunUntil(members, () => last.Rot is not (Rot.Identity or Rot.Metadata) || last.Disk.IsIntact, seconds: 5);
            world.Kill(last.Node);
            last.IsDown = true;
        }

        if (beside.HasFlag(Beside.NewMember))
        {
            AddLearner();
        }
    }

    private static IEnumerable<Member> Cramped(Member[] members) =>
        members.Where((member, i) => i == 1 || (i == members.Length - 1 && member.Rot >= Rot.History));

    private void AddLearner()
    {
        if (world.Simulation.Settings.Akka is not null)
        {
            world.Start();
        }
        else if (world.Production.Leader is { } leader)
        {
            SimulatedNode node = world.Simulation.FreeNode();
            OperatorRequest request = world.Simulation.Operators.Change(leader, new AddMember(node.Address, true));
            if (world.RunUntil(() => request.Outcome == ChangeOutcome.Done, seconds: 0.5))
            {
                node.SetUp();
                node.StartIn(TimeSpan.TicksPerSecond);
            }
        }
    }

    private void CheckProgress(Member[] members, Beside beside)
    {
        RunUntil(members, () => false, SecondsOfFaults);
        Member[] present = Array.FindAll(members, member => !member.IsDown);
        Member[] withSpace = Array.FindAll(present, member => member.Node.Replica is { View.IsDiskFull: false });
        bool hasSource = present.Any(member => member is { Rot: < Rot.History, Node.IsOlderRelease: false });
        if (withSpace.Length > members.Length / 2 && withSpace.Any(member => member.Rot < Rot.CurrentKeys)
            && (hasSource || present.All(member => member.Rot != Rot.MissingFiles)))
        {
            long now = world.Simulation.Now;
            Await("a write (repair rule 2)", members, () =>
                world.Production.Timeline.Load.LastWriteBegin > now || present.Any(member => member.IsFull));
            Await("a sound leader (repair rule 2)", members, () => world.Production.Leader is { View.Damage: null }
                || present.All(member => member.Node.DamagedSince is not null || member.IsFull));
            Await("reads on all that can apply (repair rule 3)", members, () =>
                present.All(member => member.Rot >= Rot.CurrentKeys || member.Node.CanRead)
                || beside.HasFlag(Beside.FullDisk));
        }

        // A member without room needs the permit of a new leader, and a quorum of sound members.
        bool hasRoom = !beside.HasFlag(Beside.FullDisk)
            || (!beside.HasFlag(Beside.OlderRelease) && present.Except(Cramped(members)).Count() > members.Length / 2
                && Cramped(members).All(member => member.Rot != Rot.MissingFiles));
        if (hasSource && hasRoom)
        {
            Await("repairs without an operator (repair rules 5 and 6)", members, () =>
                present.All(member => member.Rot == Rot.LatentHistory || member.IsFull || member.Disk.IsIntact));
        }
    }

    private void CheckRepair(Member[] members)
    {
        foreach (Member member in members)
        {
            (member.IsDown, member.Scrubs, member.Node.IsOlderRelease) = (false, true, false);
            member.Node.OperationsUntilCutInRepair = null;
            member.Node.ClearPowerCut();
            member.Node.Disk.Empty();
            member.Node.Start();
        }

        // A sound copy is of no use if the damaged members compacted their logs beyond it before they knew.
        ulong reach = members.Where(member => member.Rot >= Rot.History)
            .Min(member => (ulong?)member.Node.Files!.Log.FirstIndex) ?? 0;
        if (!members.Any(member => member.Rot < Rot.History && member.Node.Files!.Log.LastIndex + 1 >= reach))
        {
            Array.ForEach(members, member => member.Disk.Mend());
        }

        Await("all repairs (repair rule 6)", members, () => members.All(m => m.Disk.IsIntact && m.Node.CanRead));
        world.AwaitVoters();
        world.AwaitWrite();
    }

    private void Await(string what, Member[] members, Func<bool> condition) =>
        world.Require(RunUntil(members, condition, seconds: 60), $"Waited a minute for {what}");

    // The members scrub twice a second, and a supervisor starts those that Akka.Cluster has downed.
    private bool RunUntil(Member[] members, Func<bool> condition, int seconds)
    {
        for (int step = 0; step < 2 * seconds && !condition(); step++)
        {
            foreach (Member member in members.Where(member => member is { Scrubs: true, Node.IsUp: true }))
            {
                member.Node.Post(_ => member.Node.Scrub());
            }

            world.Run(seconds: 0.5);
            world.Production.Nodes.FindAll(node => !members.Any(member => member.IsDown && member.Node == node))
                .ForEach(node => node.Start());
        }

        return condition();
    }

    private sealed record Member(SimulatedNode Node, Rot Rot, RottingDisk Disk)
    {
        public bool IsDown { get; set; }

        public bool Scrubs { get; set; } = Rot is not (Rot.None or Rot.LatentHistory);

        public bool IsFull => Node.Replica is { View.IsDiskFull: true };

        public override string ToString() => $"n{Node.Number + 1} {Rot}";
    }
}
