using HarmonyDB.Faults.Day.Shop;
using HarmonyDB.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Faults.Day;

/// <summary>
/// What happens in a day. Each operation begins and ends with three healthy nodes. Only the first rolling restart ends
/// the first node's process, whose memory is measured.
/// </summary>
internal sealed class Operations(Site site, Fleet fleet, Timeline timeline, DayOptions options)
{
    /// <summary>The short round. The kill is early, since claims take 30 s to come back after it.</summary>
    public static readonly string[] Short =
    [
        "restart", "scale", "volume", "defragment", "certificates", "kill", "bucket", "slow-disks", "freeze", "cut",
        "burst-failover",
    ];

    public static readonly string[] All = [.. Short, "bursts", "down", "partition"];

    private static readonly TimeSpan SlowFlush = TimeSpan.FromSeconds(1.4);
    private static readonly TimeSpan CertificateReload = TimeSpan.FromSeconds(10);

    // Akka.Cluster's default, and time to start the shards elsewhere.
    private static readonly TimeSpan RemovalMargin = TimeSpan.FromSeconds(20 + 5);

    private readonly TestCertificate _authority = TestCertificate.Root("shop");
    private readonly Random _random = new(options.Seed);
    private readonly Rush _rush = new(fleet, timeline);
    private int _certificates;
    private bool _sparesFirstNode;

    /// <summary>The most lines that a node logged in a minute with a member down; null if none was down.</summary>
    public int? DownLogLines { get; private set; }

    private DayNode[] Usual => fleet.Nodes[..Fleet.UsualSize];

    private DayNode[] Extra => fleet.Nodes[Fleet.UsualSize..];

    private DayNode Leader => Array.Find(Usual, node => node.Status is { Leads: true }) ?? Usual[0];

    private string OutageFile => new Bucket(fleet.Nodes[0].Settings.ArchiveDirectory).OutageFile;

    // Shorter than the split brain resolver's patience.
    private TimeSpan FaultTime => TimeSpan.FromSeconds(options.IsLong ? 8 : 3);

    public async Task DeployAsync()
    {
        Directory.CreateDirectory(Usual[0].Settings.ArchiveDirectory);
        File.WriteAllText(Usual[0].Settings.AuthorityFile, _authority.Pem);
        IssueCertificates();
        await RepairAsync();
        fleet.IsOpen = true;
        await fleet.SettleAsync();
        timeline.Begin("fill", PhaseKind.Planned);
        timeline.Say($"write {options.StoreMebibytes} MiB");
        await FillAsync(options.StoreMebibytes);
    }

    public async Task RunAsync(string name)
    {
        await (name switch
        {
            "restart" => BeginAsync(name, PhaseKind.Planned, RestartAsync),
            "scale" => BeginAsync(name, PhaseKind.Planned, ScaleAsync),
            "volume" => BeginAsync(name, PhaseKind.Planned, ReplaceVolumeAsync),
            "defragment" => BeginAsync(name, PhaseKind.Planned, DefragmentAsync),
            "certificates" => BeginAsync(name, PhaseKind.Planned, RenewCertificatesAsync),
            "bucket" => BeginAsync(name, PhaseKind.ArchiveOutage, TakeBucketDownAsync),
            "slow-disks" => BeginAsync(name, PhaseKind.Fault, SlowDisksAsync),
            "kill" => HitLeaderAsync(name, KillAsync),
            "freeze" => HitLeaderAsync(name, node => node.Process!.PauseAsync(() => fleet.WaitAsync(FaultTime))),
            "cut" => HitLeaderAsync(name, CutAsync),
            "bursts" => BeginAsync(name, PhaseKind.Planned, BurstsAsync),
            "burst-failover" => HitLeaderAsync(name, KillInBurstAsync),
            "down" => HitLeaderAsync(name, KeepDownAsync),
            "partition" => HitLeaderAsync(name, PartitionAsync),
            _ => throw new ArgumentOutOfRangeException(nameof(name)),
        });
        await fleet.SettleAsync();

        // Requests for shards or a projection that are still moving would otherwise fail in the next operation.
        foreach (DayNode node in Usual)
        {
            await fleet.AskAsync(node, "reach-all");
        }
    }

    /// <summary>Ends all faults and returns to three nodes, as after an operation that did not finish.</summary>
    public async Task RepairAsync()
    {
        site.Network.Heal();
        site.Disks.SetFlushTime(options.FlushTime);
        File.Delete(OutageFile);
        Array.ForEach(Extra, fleet.Kill);
        foreach (DayNode node in Usual.Except(fleet.Wanted))
        {
            fleet.Start(node);
        }

        await _rush.EndAsync();
        await fleet.SettleAsync();
    }

    private Task BeginAsync(string name, PhaseKind kind, Func<Task> operation)
    {
        timeline.Begin(name, kind);
        return operation();
    }

    private async Task HitLeaderAsync(string name, Func<DayNode, Task> fault)
    {
        timeline.Begin("prepare", PhaseKind.Planned);
        if (Usual[0].Status is { Leads: true })
        {
            await _rush.DuringAsync(
                Usual[0], () => fleet.AskAsync(Usual[0], $"move-leader {AnyButFirst().Status?.MemberId}"));
            await fleet.SettleAsync();
        }

        DayNode victim = Leader is { Index: > 0 } leader ? leader : AnyButFirst();
        await _rush.BeginAsync(victim);
        timeline.Begin(name, PhaseKind.Crash, victim.Name);
        timeline.Say($"hit {victim.Name}{(victim.Status is { Leads: true } ? ", the leader" : "")}");
        await fault(victim);
        await _rush.EndAsync();
    }

    private async Task EndRushAfterFailoverAsync(DayNode leader)
    {
        await fleet.UntilAsync(
            $"a member other than {leader.Name} leads",
            () => Usual.Any(node => node != leader && node.Status is { Leads: true }));
        await _rush.EndAsync();
    }

    private Task StopAsync(DayNode node) => _rush.DuringAsync(node, () => fleet.StopAsync(node));

    private async Task RestartAsync()
    {
        DayNode[] nodes = _sparesFirstNode ? Usual[1..] : Usual;
        _sparesFirstNode = true;
        _random.Shuffle(nodes);
        foreach (DayNode node in nodes)
        {
            await StopAsync(node);
            fleet.Start(node);
            await fleet.ReadyAsync();
        }
    }

    private async Task ScaleAsync()
    {
        foreach (DayNode node in Extra)
        {
            node.Wipe();
            fleet.Start(node);
        }

        await fleet.SettleAsync();

        // Sharding rebalances every 10 s.
        if (options.IsLong)
        {
            await _rush.DuringAsync(leaving: null, () => fleet.WaitAsync(TimeSpan.FromSeconds(25)));
        }

        foreach (DayNode node in Extra)
        {
            await StopAsync(node);
            await fleet.ReadyAsync();
        }
    }

    private async Task ReplaceVolumeAsync()
    {
        DayNode node = AnyButFirst();
        await StopAsync(node);
        node.Wipe();
        fleet.Start(node);
    }

    // Rewriting the oldest values leaves free pages for the defragmentation to fill.
    private async Task DefragmentAsync()
    {
        await FillAsync(options.StoreMebibytes / 8);
        foreach (DayNode node in Usual)
        {
            timeline.Say($"{node.Name} moved {await fleet.AskAsync(node, "defragment")} pages");
        }
    }

    private async Task RenewCertificatesAsync()
    {
        IssueCertificates();
        TimeSpan limit = timeline.Elapsed + (6 * CertificateReload);
        foreach (DayNode node in Usual)
        {
            while (await fleet.AskAsync(node, "certificate") != $"CN={node.Name}-{_certificates}")
            {
                if (timeline.Elapsed > limit)
                {
                    throw new TimeoutException($"{node.Name} still serves its old certificate.");
                }

                await fleet.WaitAsync(TimeSpan.FromSeconds(1));
            }
        }
    }

    private async Task TakeBucketDownAsync()
    {
        File.WriteAllText(OutageFile, "");
        await fleet.WaitAsync(TimeSpan.FromSeconds(options.IsLong ? 45 : 6));
        if (options.IsLong)
        {
            await fleet.UntilAsync(
                "health shows the outage", () => Usual.Any(node => node.Status?.Health == HealthStatus.Degraded));
        }

        File.Delete(OutageFile);
    }

    // The leader's disk, and then all.
    private async Task SlowDisksAsync()
    {
        DayNode slow = Leader;
        await _rush.BeginAsync(slow);
        site.Disks.SetFlushTime(slow.Index, SlowFlush);
        await EndRushAfterFailoverAsync(slow);
        site.Disks.SetFlushTime(SlowFlush);
        await fleet.WaitAsync(FaultTime);
        site.Disks.SetFlushTime(options.FlushTime);
        await fleet.WaitAsync(SlowFlush);
    }

    private async Task KillAsync(DayNode node)
    {
        fleet.Kill(node);
        await fleet.WaitAsync(TimeSpan.FromSeconds(1));
        await EndRushAfterFailoverAsync(node);
        fleet.Start(node);
    }

    private async Task BurstsAsync()
    {
        foreach (string kind in (string[])["small", "persist", "large", "snapshots", "expiry"])
        {
            DayNode node = Usual[_random.Next(Fleet.UsualSize)];
            timeline.Say($"{kind} on {node.Name}: {await fleet.AskAsync(node, $"burst {kind}")}");
        }
    }

    private async Task KillInBurstAsync(DayNode leader)
    {
        await fleet.AskAsync(Usual[0], "begin-burst snapshots");
        await fleet.WaitAsync(TimeSpan.FromSeconds(1));
        await KillAsync(leader);
        timeline.Say($"snapshots: {await fleet.AskAsync(Usual[0], "end-burst")}");
    }

    private async Task CutAsync(DayNode node)
    {
        site.Network.Isolate(node.Index);
        await fleet.WaitAsync(FaultTime);
        site.Network.Heal();
    }

    private async Task PartitionAsync(DayNode node)
    {
        fleet.Release(node);
        site.Network.Isolate(node.Index);
        await EndRushAfterFailoverAsync(node);
        await fleet.UntilAsync($"{node.Name} is downed and exits", () => !node.IsRunning);
        site.Network.Heal();
        fleet.Start(node);
    }

    private async Task KeepDownAsync(DayNode node)
    {
        fleet.Kill(node);
        int untilRemoved = await CountLogLinesAsync(async () =>
        {
            await EndRushAfterFailoverAsync(node);
            await fleet.UntilAsync(
                $"Akka.Cluster has removed {node.Name}",
                () => fleet.Wanted.All(other => other.Status?.NodesUp == Fleet.UsualSize - 1));
            await fleet.WaitAsync(RemovalMargin);
        });
        int afterwards = await CountLogLinesAsync(() => fleet.WaitAsync(TimeSpan.FromMinutes(1)));
        timeline.Say($"a node logged {untilRemoved} lines until the shards had moved, and {afterwards} in a minute");
        DownLogLines = Math.Max(DownLogLines ?? 0, afterwards);
        fleet.Start(node);
    }

    private async Task<int> CountLogLinesAsync(Func<Task> period)
    {
        int[] before = [.. fleet.Nodes.Select(node => node.LogLines)];
        await period();
        return fleet.Wanted.Max(node => node.LogLines - before[node.Index]);
    }

    // Until the compaction, the store holds each value twice.
    private async Task FillAsync(int mebibytes)
    {
        string revision = await fleet.AskAsync(Leader, $"fill {mebibytes}", TimeSpan.FromSeconds(180 + mebibytes));
        await fleet.SettleAsync();
        await fleet.AskAsync(Leader, $"compact {revision}");
    }

    private void IssueCertificates()
    {
        _certificates++;
        foreach (ShopSettings node in fleet.Nodes.Select(node => node.Settings))
        {
            TestCertificate certificate = _authority.Issue($"{node.Name}-{_certificates}", hosts: [node.Host]);
            File.WriteAllText(node.CertificateFile, certificate.Pem);
            File.WriteAllText(node.KeyFile, certificate.KeyPem);
        }
    }

    private DayNode AnyButFirst() => Usual[_random.Next(1, Fleet.UsualSize)];
}
