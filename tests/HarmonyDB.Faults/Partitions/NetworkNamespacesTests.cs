using System.Net;
using System.Net.Sockets;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Faults.Partitions;

[Trait("Speed", "Slow")]
public sealed class NetworkNamespacesTests
{
    [Fact]
    public void Draw_AnySeed_LonelyNodesNeverAreAMajorityUnlessAllAreAlone()
    {
        for (var seed = 0; seed < 1_000; seed++)
        {
            var random = new Random(seed);
            var nodes = random.Next(3, 8);
            var cut = Cut.Draw(random, [.. Enumerable.Range(0, nodes)], random.Next(nodes));
            Assert.True(2 * cut.Lonely.Count < nodes || cut.Lonely.Count == nodes, $"seed {seed}: {cut.Name}");
            Assert.NotEmpty(cut.Lonely);
            Assert.Equal(cut.Lonely.Count, cut.Lonely.Distinct().Count());
        }
    }

    [SkippableFact]
    public void Dispose_Network_NothingOfItsNameIsLeft()
    {
        if (NetworkNamespaces.Obstacle() is { } obstacle)
        {
            throw new SkipException($"Needs network namespaces: {obstacle}");
        }

        string prefix;
        using (var network = NetworkNamespaces.Create(2))
        {
            prefix = network.Prefix;
            Assert.Contains(prefix, SystemCommand.Run("ip", "netns", "list"), StringComparison.Ordinal);
            network.Partition([0], [1]);
        }

        Assert.DoesNotContain(prefix, SystemCommand.Run("ip", "netns", "list"), StringComparison.Ordinal);
        Assert.DoesNotContain(prefix, SystemCommand.Run("ip", "-o", "link"), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Partition_OfPeers_NeighbourIsOutOfReachUntilHealed()
    {
        if (NetworkNamespaces.Obstacle() is { } obstacle)
        {
            throw new SkipException($"Needs network namespaces: {obstacle}");
        }

        using var network = NetworkNamespaces.Create(2);
        Assert.True(ReachesSoon(network, 0, 1));
        network.Partition([0], [1]);
        Assert.False(Reaches(network, 0, 1));
        network.Heal();
        Assert.True(ReachesSoon(network, 0, 1));
        network.CutOneWay(1, 0);
        Assert.False(Reaches(network, 0, 1));
        network.Heal();
        network.TakeLinkDown(1);
        Assert.False(Reaches(network, 0, 1));
        network.Heal();
        Assert.True(ReachesSoon(network, 0, 1));

        // The link to this host is never cut: the connection is refused at once, which proves that the peer is
        // reachable.
        network.Partition();
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var refused = Assert.Throws<SocketException>(
            () => socket.Connect(IPAddress.Parse(network.ClientAddress(1)), 9));
        Assert.Equal(SocketError.ConnectionRefused, refused.SocketErrorCode);
    }

    // It may take a busy machine longer than a second to try.
    private static bool ReachesSoon(NetworkNamespaces network, int from, int to) =>
        SpinWait.SpinUntil(() => Reaches(network, from, to), TimeSpan.FromSeconds(20));

    // Nothing listens on port 9: a reachable node refuses the connection at once, and an unreachable one stays silent.
    private static bool Reaches(NetworkNamespaces network, int from, int to)
    {
        var script = $"exec 3<>/dev/tcp/{network.PeerAddress(to)}/9";
        SystemCommand.TryRun("timeout", ["1", .. network.Wrapper(from), "bash", "-c", script], out var output);
        return output.Contains("refused", StringComparison.OrdinalIgnoreCase);
    }
}
