using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Faults.Partitions;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Histories;

/// <summary>Injects one fault at a time into a cluster, and reverts it. Not thread-safe.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="members">Its members, kept up to date here.</param>
/// <param name="network">Its network; null if it cannot be partitioned.</param>
/// <param name="random">Decides.</param>
internal sealed class FaultInjector(
    ClusterProcesses cluster, MemberList members, NetworkNamespaces? network, Random random)
{
    private const double PauseShortestSeconds = 0.1;
    private const double PauseLongestSeconds = 6;
    private static readonly TimeSpan CutShortest = TimeSpan.FromSeconds(0.3);
    private static readonly TimeSpan CutLongest = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan DownLongest = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Injects a fault, and reverts it.</summary>
    /// <returns>A description of the fault, for the run's output.</returns>
    public async Task<string> InjectAsync(FaultKind kind, CancellationToken cancellationToken)
    {
        var leader = await TryFindLeaderAsync(cancellationToken);
        return kind switch
        {
            FaultKind.Kill => await KillAsync(leader, cancellationToken),
            FaultKind.Pause => await PauseAsync(leader, cancellationToken),
            FaultKind.Partition => await CutAsync(leader, cancellationToken),
            FaultKind.LeaderMove => await MoveLeaderAsync(leader, Other(leader), cancellationToken),
            _ => await ReplaceAsync(cancellationToken),
        };
    }

    /// <summary>Waits until all members follow one leader.</summary>
    /// <returns>Its term.</returns>
    /// <exception cref="InvalidOperationException">A node exited unexpectedly.</exception>
    public async Task<ulong> AgreedTermAsync(CancellationToken cancellationToken)
    {
        if (members.Nodes.FirstOrDefault(n => n.HasEnded) is { } ended)
        {
            throw new InvalidOperationException($"{ended.Name} ended by itself. Its last words:\n{ended.LastOutput()}");
        }

        var leader = await cluster.LeaderAsync(members.Nodes, cancellationToken);
        return (await cluster.TryStatusAsync(leader, cancellationToken))?.RaftTerm ?? 0;
    }

    private static string Names(IEnumerable<NodeProcess> nodes, NodeProcess? leader) =>
        string.Join(", ", nodes.Select(n => n == leader ? $"{n.Name} (leader)" : n.Name));

    private async Task<NodeProcess?> TryFindLeaderAsync(CancellationToken cancellationToken)
    {
        var statuses = await Task.WhenAll(members.Nodes.Select(
            async node => (Node: node, Status: await cluster.TryStatusAsync(node, cancellationToken))));
        return statuses.Where(s => s.Status is { Leader: not 0 } status && status.Leader == status.Header.MemberId)
            .OrderByDescending(s => s.Status!.RaftTerm).FirstOrDefault().Node;
    }

    private NodeProcess Other(NodeProcess? than)
    {
        NodeProcess[] others = [.. members.Nodes.Where(n => n != than)];
        return others[random.Next(others.Length)];
    }

    private List<NodeProcess> Victims(NodeProcess? leader, int twoPercent, int allPercent)
    {
        NodeProcess[] shuffled = [.. members.Nodes];
        random.Shuffle(shuffled);
        var dice = random.Next(100);
        return dice < allPercent ? [.. shuffled]
            : dice < allPercent + twoPercent ? [.. shuffled.Take(2)]
            : leader is not null && random.Next(2) == 0 ? [leader]
            : [shuffled[0]];
    }

    private async Task<string> KillAsync(NodeProcess? leader, CancellationToken cancellationToken)
    {
        var victims = Victims(leader, twoPercent: 15, allPercent: 10);
        foreach (var victim in victims)
        {
            victim.Kill();
        }

        foreach (var victim in victims)
        {
            await Task.Delay(DownLongest * random.NextDouble(), cancellationToken);
            victim.Start();
        }

        return $"killed {Names(victims, leader)}";
    }

    private async Task<string> PauseAsync(NodeProcess? leader, CancellationToken cancellationToken)
    {
        var sleepers = Victims(leader, twoPercent: 15, allPercent: 5);

        // Durations are log-uniform, because the interesting ones, near an election timeout, are short.
        var duration = TimeSpan.FromSeconds(
            PauseShortestSeconds * Math.Pow(PauseLongestSeconds / PauseShortestSeconds, random.NextDouble()));
        await Task.WhenAll(sleepers.Select(s => s.PauseAsync(duration, cancellationToken)));
        return string.Create(
            CultureInfo.InvariantCulture, $"{Names(sleepers, leader)} stood still for {duration.TotalSeconds:F2} s");
    }

    private async Task<string> CutAsync(NodeProcess? leader, CancellationToken cancellationToken)
    {
        var cut = Cut.Draw(
            random,
            [.. members.Nodes.Select(ClusterProcesses.PositionOf)],
            leader is null ? null : ClusterProcesses.PositionOf(leader));
        var killed = "";
        cut.Make(network!);
        try
        {
            await Task.Delay(CutShortest + ((CutLongest - CutShortest) * random.NextDouble()), cancellationToken);
            if (random.Next(3) == 0)
            {
                var victim = Other(than: null);
                victim.Kill();
                victim.Start();
                killed = $", and {victim.Name} was killed meanwhile";
            }
        }
        finally
        {
            network!.Heal();
        }

        bool cutsLeader = leader is not null && cut.Lonely.Contains(ClusterProcesses.PositionOf(leader));
        return $"cut: {cut.Name}{(cutsLeader ? " (with the leader)" : "")}{killed}";
    }

    private async Task<string> MoveLeaderAsync(
        NodeProcess? leader, NodeProcess target, CancellationToken cancellationToken)
    {
        if (leader is null || await cluster.TryStatusAsync(target, cancellationToken) is not { } status)
        {
            return "nobody leads, so nobody was asked to hand over";
        }

        using var client = ClusterProcesses.Client(RequestTimeout, leader);
        try
        {
            await client.MoveLeaderAsync(
                leader.Endpoint, new MoveLeaderRequest { TargetID = status.Header.MemberId }, cancellationToken);
            return $"{leader.Name} handed over to {target.Name}";
        }
        catch (EtcdException exception)
        {
            return $"{leader.Name} did not hand over to {target.Name}: {exception.Message}";
        }
    }

    // Adds a learner, promotes it, perhaps makes it the leader, and then removes one of the other members.
    private async Task<string> ReplaceAsync(CancellationToken cancellationToken)
    {
        var node = cluster.PrepareJoining(members.Nodes);
        var address = $"tcp://{cluster.RaftAddress(node)}";
        using var client = ClusterProcesses.Client(RequestTimeout, [.. members.Nodes]);
        async Task<Member?> FindAsync() =>
            (await client.MemberListAsync(new MemberListRequest(), cancellationToken))
                .Members.SingleOrDefault(m => m.PeerURLs.Contains(address));

        await UntilAsync($"{node.Name} is a learner", async () =>
        {
            if (await FindAsync() is null)
            {
                await client.MemberAddAsync(
                    new MemberAddRequest { PeerURLs = { address }, IsLearner = true }, cancellationToken);
            }

            return true;
        }, cancellationToken);
        node.Start();
        await UntilAsync($"{node.Name} votes", async () =>
        {
            if (await FindAsync() is { IsLearner: true } learner)
            {
                await client.MemberPromoteAsync(new MemberPromoteRequest { ID = learner.ID }, cancellationToken);
            }

            return await FindAsync() is { IsLearner: false };
        }, cancellationToken);
        var leader = await cluster.LeaderAsync([.. members.Nodes, node], cancellationToken);
        var moved = random.Next(2) == 0 ? $", {await MoveLeaderAsync(leader, node, cancellationToken)}" : "";

        var old = members.Nodes[random.Next(members.Nodes.Count)];
        var oldAddress = $"tcp://{cluster.RaftAddress(old)}";
        members.Add(node);
        cluster.MayEnd(old);
        members.Remove(old);
        await UntilAsync($"{old.Name} is no member", async () =>
        {
            var list = await client.MemberListAsync(new MemberListRequest(), cancellationToken);
            if (list.Members.SingleOrDefault(m => m.PeerURLs.Contains(oldAddress)) is { } member)
            {
                await client.MemberRemoveAsync(new MemberRemoveRequest { ID = member.ID }, cancellationToken);
            }

            return true;
        }, cancellationToken);
        await UntilAsync(
            $"{old.Name} stops after it was removed", () => Task.FromResult(!old.IsRunning), cancellationToken);
        return $"{node.Name} took the place of {Names([old], leader)}{moved}";
    }

    // Retries a request that was lost, or rejected because a node was busy. Each step first checks whether it is
    // already done.
    private async Task UntilAsync(string what, Func<Task<bool>> condition, CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        EtcdException? last = null;
        while (waited.Elapsed < StepTimeout)
        {
            try
            {
                if (await condition())
                {
                    return;
                }
            }
            catch (EtcdException exception)
            {
                last = exception;
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        var outputs = cluster.Prepared.Where(n => n.IsRunning).Select(n => $"--- {n.Name}\n{n.LastOutput()}");
        throw new TimeoutException(
            $"Waited {StepTimeout.TotalSeconds:F0} s in vain until {what}: {last?.Message}\n"
            + $"{string.Join('\n', outputs)}");
    }
}
