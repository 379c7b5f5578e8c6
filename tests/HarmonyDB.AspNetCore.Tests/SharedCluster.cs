using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

/// <summary>A member and a node without data.</summary>
public class SharedCluster : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    /// <summary>The member; in a <see cref="ConnectedCluster"/>, the connected node.</summary>
    public IHarmonyDb Database => this is ConnectedCluster ? WithoutData : _cluster.Members[0].Database;

    public IHarmonyDb WithoutData => _cluster.Nodes.Except(_cluster.Members).Single().Database;

    public static async Task<TestCluster> StartAsync(bool isConnected)
    {
        TestCluster cluster = await TestCluster.StartAsync(
            isConnected ? new() { Members = 1, ConnectedNodes = 1 } : new() { Members = 1, NodesWithoutData = 1 });
        await (isConnected ? ApplicationLogin.LogInAsync(cluster) : Task.CompletedTask);
        return cluster;
    }

    public async Task InitializeAsync() => _cluster = await StartAsync(this is ConnectedCluster);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();
}

/// <summary>The same, used through a node with a connection string and an application's login.</summary>
public sealed class ConnectedCluster : SharedCluster;
