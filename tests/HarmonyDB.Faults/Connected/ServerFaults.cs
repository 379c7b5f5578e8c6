using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Connected;

/// <summary>Faults of the servers and of the connections to them. After each, all servers are started.</summary>
internal sealed class ServerFaults(
    ClusterProcesses servers, Routes routes, SecuredServers login, Random random, CancellationToken stopping)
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
        ("all connections fell silent", SilenceAsync),
        ("the proxies were reloaded, and the user's role was changed", ReloadAsync),
        ("the password was set again", SetPasswordAsync),
        ("the password was set again in a cut", SetPasswordInCutAsync),
    ];

    /// <summary>Waits until all servers follow one leader.</summary>
    public Task<NodeProcess> LeaderAsync() => servers.LeaderAsync(servers.Nodes, stopping);

    // The writes whose responses are dropped are committed, and will be sent again.
    private async Task CutAsync(params NodeProcess[] victims)
    {
        routes.Hops.ForEach(hop => hop.DropResponses());
        await Task.Delay(random.Next(200, 700), stopping);
        Task restarted = KillAsync(victims);
        routes.Hops.ForEach(hop => hop.Cut());
        await restarted;
    }

    private Task SilenceAsync()
    {
        routes.Hops.ForEach(hop => hop.Forget());
        return Task.CompletedTask;
    }

    private async Task ReloadAsync()
    {
        routes.Proxies.ForEach(proxy => proxy.Reload());
        login.ChangeRole(await LeaderAsync());
    }

    private async Task SetPasswordAsync() => await login.SetPasswordAsync(await LeaderAsync(), stopping);

    // The rejections of the writes in flight are lost.
    private async Task SetPasswordInCutAsync()
    {
        NodeProcess leader = await LeaderAsync();
        routes.Hops.ForEach(hop => hop.DropResponses());
        await login.SetPasswordAsync(leader, stopping);
        await CutAsync();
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
