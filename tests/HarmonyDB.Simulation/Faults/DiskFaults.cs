using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Simulation;

/// <summary>
/// What disks do beside being slow: they fail, fill up, lose, rot and mix up sectors. Damage strikes only nodes that
/// the cluster can lose.
/// </summary>
internal sealed class DiskFaults(ClusterSimulation simulation, FaultSchedule schedule, SimulatedRandom random)
{
    private const int ReadFaultReadsMaximum = 4;

    private static readonly DiskOperationKind[] Writes =
    [
        DiskOperationKind.Write, DiskOperationKind.Write, DiskOperationKind.Write, DiskOperationKind.Create,
        DiskOperationKind.Allocate,
        DiskOperationKind.SetLength, DiskOperationKind.Delete, DiskOperationKind.Rename,
    ];

    /// <summary>Begins one.</summary>
    public void Strike(FaultKind kind, SimulatedNode node)
    {
        switch (kind)
        {
            case FaultKind.FailedFlush:
                // These two are counted when they fail.
                DiskOperationKind flush = random.Chance(800)
                    ? DiskOperationKind.Flush
                    : DiskOperationKind.FlushDirectory;
                node.Disk.Device.InjectFault(flush, 1 + random.Next(20), DiskFault.DeviceError);
                break;
            case FaultKind.FailedWrite:
                node.Disk.Device.InjectFault(random.Pick(Writes), 1 + random.Next(6), DiskFault.DeviceError);
                break;
            case FaultKind.FullDisk:
                Fill(node);
                break;
            case FaultKind.FailedRead or FaultKind.MisdirectedRead:
                FailRead(kind, node);
                break;
            default:
                Damage(kind, node);
                break;
        }
    }

    // One, and now and then all of them, as where they share their storage.
    private void Fill(SimulatedNode node)
    {
        IReadOnlyList<SimulatedNode> nodes = random.Chance(100) ? [.. simulation.NodesInUse] : [node];
        foreach (SimulatedNode full in nodes)
        {
            full.Disk.Fill(random.Chance(300) ? 0 : random.Next(256 << 10));
            simulation.Faults.Count(FaultKind.FullDisk);
        }

        schedule.During(random.Ticks(200, 6000), () =>
        {
            foreach (SimulatedNode full in nodes)
            {
                full.Disk.Empty();
            }
        });
    }

    private void FailRead(FaultKind kind, SimulatedNode node)
    {
        if (kind == FaultKind.FailedRead && random.Chance(300))
        {
            // Not once, but for good.
            Damage(kind, node);
        }
        else if (CanBeLost(node))
        {
            NodeDisk disk = node.Disk;
            disk.FailRead(
                1 + random.Next(ReadFaultReadsMaximum),
                kind == FaultKind.FailedRead ? DiskReadFault.DeviceError : DiskReadFault.Misdirected);
            simulation.Faults.Count(kind);
            schedule.During(random.Ticks(200, 2000), disk.MendReads);
        }
    }

    private void Damage(FaultKind kind, SimulatedNode node)
    {
        if (!CanBeLost(node))
        {
            return;
        }

        bool strikesLog = kind is FaultKind.RottenLog or FaultKind.FailedRead
            || (kind != FaultKind.RottenStore && random.Chance(500));
        bool isDamaged = strikesLog
            ? node.Disk.TryDamageLog(node.Files!.Log, kind, random)
            : node.Disk.TryDamageStore(NodeFiles.StorePath(node.DataDirectory), kind, random);
        if (isDamaged)
        {
            simulation.Note(node.Number, $"{kind} in the {(strikesLog ? "log" : "store")}");
            simulation.Faults.Count(kind);
            if (random.Chance(600))
            {
                string? shortened = strikesLog && random.Chance(400)
                    ? node.Files!.Log.ListVouchedRanges().First().Path
                    : null;
                node.Crash(random.Chance(500) ? CrashKind.PowerLost : CrashKind.ProcessKilled);
                if (shortened is not null)
                {
                    node.Disk.ShortenSegment(shortened);
                }
                node.StartIn(random.Ticks(5, 300));
            }
            else if (simulation.Settings.Seed % 2 == 0)
            {
                // Otherwise the corruption stays latent until the next start.
                node.Disk.Evict(node.Files!.Store);
            }
        }
    }

    // A directory without a cluster is as good as a new one, and refused when it is damaged.
    private bool CanBeLost(SimulatedNode node) =>
        node is { IsUp: true, Folder: { IsBlank: false, RemovalAsked: false }, Disk.IsDamaged: false }
            && simulation.IsBootstrapped && simulation.Quorums.CanLose(node);
}
