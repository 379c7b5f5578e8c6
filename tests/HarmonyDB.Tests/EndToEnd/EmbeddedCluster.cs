using Akka.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A <see cref="TestCluster"/> of n1, n2 and n3 as an xunit fixture.</summary>
public sealed class EmbeddedCluster : IAsyncLifetime
{
    private readonly TestCluster _kit;
    private readonly string _joining;

    public EmbeddedCluster()
        : this("")
    {
    }

    /// <summary>Creates the cluster; nothing runs yet.</summary>
    /// <param name="settings">HOCON laid over what all nodes share.</param>
    internal EmbeddedCluster(string settings)
    {
        _kit = new TestCluster(new() { Hocon = settings, StableLeader = true });
        _joining = _kit.Layout.ReserveMember();
    }

    internal IReadOnlyList<EmbeddedNode> Nodes => [.. _kit.Nodes.Select(node => new EmbeddedNode(node))];

    /// <summary>Where the remoting of a node listens that joins as n4.</summary>
    internal string JoiningAddress => _kit.Layout.AddressOf(_joining);

    internal EmbeddedNode this[string name] => new(_kit[name]);

    public Task InitializeAsync() => _kit.StartAllAsync();

    public async Task DisposeAsync() => await _kit.DisposeAsync();

    /// <summary>A node's data directory, or another path that is deleted at the end.</summary>
    internal string DataFolder(string name) => _kit.Layout.DirectoryOf(name);

    internal Config Configuration(string name) => _kit.Layout.ConfigOf(name);

    /// <summary>Starts n4, which joins; its address must have been added before.</summary>
    internal Task<EmbeddedNode> JoinAsync(string settings = "") => StartAsync(_joining, settings: settings);

    /// <summary>Starts a node, in its own data directory unless another is given.</summary>
    internal async Task<EmbeddedNode> StartAsync(string name, string? dataFolder = null, string settings = "") =>
        new(await _kit.StartNodeAsync(
            name, $"harmony.data-dir = {HoconPath.Quote(dataFolder ?? DataFolder(name))}\n{settings}"));

    internal async Task<NodeStopReason> StopAsync(string name)
    {
        HarmonyDb database = this[name].Database;
        await _kit.StopAsync(name);
        return await database.Completion;
    }

    internal void Isolate(EmbeddedNode node) => _kit.Isolate(node.Name);

    internal async Task<EmbeddedNode> LeaderAsync() => new(await _kit.LeaderAsync());

    internal async Task<EmbeddedNode> MoveLeaderAsync(ulong memberId = 0) => new(await _kit.MoveLeaderAsync(memberId));

    /// <summary>Waits until all nodes that run have applied the same, and compares their keys.</summary>
    internal async Task EqualContentAsync()
    {
        await _kit.ConvergeAsync();
        IReadOnlyList<string> first = await Nodes[0].ContentAsync();
        foreach (EmbeddedNode node in Nodes.Skip(1))
        {
            Assert.Equal(first, await node.ContentAsync());
        }
    }
}
