using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Connected;

/// <summary>Faults of the servers and of the connections to them. After each, all servers are started.</summary>
internal sealed class ServerFaults(
    ClusterProcesses servers, TcpProxy[] proxies, Random random, CancellationToken stopping)
{
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(30);

    public IEnumerable<(string Name, Func<Task> Inject)> All =>
    [
        ("all connections were cut", () => CutAsync()),
        ("the leader was killed", async () => await KillAsync(await LeaderAsync())),
        ("the leader was paused", async () => await PauseAsync(await LeaderAsync())),
        ("all servers were killed", () => KillAsync([.. servers.Nodes])),
        ("the servers restarted one by one", RollAsync),
        ("the leader was killed in a cut", async () => await CutAsync(await LeaderAsync())),
        ("a server was paused, and another killed", PauseAndKillAsync),
    ];

    /// <summary>Waits until all servers follow one leader.</summary>
    public Task<NodeProcess> LeaderAsync() => servers.LeaderAsync(servers.Nodes, stopping);

    // The writes whose responses are dropped are committed, and will be sent again.
    private async Task CutAsync(params NodeProcess[] victims)
    {
        Array.ForEach(proxies, proxy => proxy.DropResponses());
        await Task.Delay(random.Next(200, 700), stopping);
        Task restarted = KillAsync(victims);
        Array.ForEach(proxies, proxy => proxy.Cut());
        await restarted;
    }

    private async Task KillAsync(params NodeProcess[] victims)
    {
        Array.ForEach(victims, victim => victim.Kill());
        await Task.Delay(random.Next(1_000), stopping);
        Array.ForEach(victims, victim => victim.Start());
    }

    private Task PauseAsync(NodeProcess victim) =>
        victim.PauseAsync(TimeSpan.FromMilliseconds(random.Next(2_000, 7_000)), stopping);

    private Task PauseAndKillAsync()
    {
        NodeProcess[] victims = Shuffled();
        return Task.WhenAll(PauseAsync(victims[0]), KillAsync(victims[1]));
    }

    private async Task RollAsync()
    {
        foreach (NodeProcess server in Shuffled())
        {
            if (await server.StopAsync(stopping).WaitAsync(StopLimit, stopping) is var code and not 0)
            {
                throw new InvalidOperationException($"{server.Name} exited with {code}:\n{server.LastOutput()}");
            }

            server.Start();
            await LeaderAsync();
        }
    }

    private NodeProcess[] Shuffled()
    {
        NodeProcess[] nodes = [.. servers.Nodes];
        random.Shuffle(nodes);
        return nodes;
    }
}
