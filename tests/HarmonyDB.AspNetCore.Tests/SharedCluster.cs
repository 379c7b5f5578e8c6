using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

/// <summary>A member and a node without data.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    public IHarmonyDb Member => _cluster.Members[0].Database;

    public IHarmonyDb WithoutData => _cluster.Nodes.Except(_cluster.Members).Single().Database;

    public async Task InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(new() { Members = 1, NodesWithoutData = 1 });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();
}
