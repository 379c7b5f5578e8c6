using System.Net;
using System.Net.Sockets;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests;

public sealed class FreePortsTests
{
    // Another process must bind the same UDP port before it may take a port of that block.
    [Fact]
    public void Take_AcrossSeveralBlocks_GivesDistinctPortsOfReservedBlocks()
    {
        IReadOnlyList<int> ports = FreePorts.Take(150);

        Assert.Equal(150, ports.Distinct().Count());
        Assert.All(ports.Select(port => port - (port % 64)).Distinct(), block =>
        {
            using var other = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            Assert.Throws<SocketException>(() => other.Bind(new IPEndPoint(IPAddress.Loopback, block)));
        });
    }
}
