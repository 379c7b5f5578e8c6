using System.Net;
using System.Net.Sockets;
using HarmonyDB.Node;
using Xunit;

namespace HarmonyDB.Tests.Node;

public sealed class PortProbeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task NodeThatClosesAfterItsConnectionTimeout_IsSilent(bool resets)
    {
        var connectionTimeout = TimeSpan.FromMilliseconds(200);

        ContactState state = await ProbeAsync(connectionTimeout, closesAfter: connectionTimeout, resets);

        Assert.Equal(ContactState.Silent, state);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ProxyThatClosesAtOnce_HasNoRunningNode(bool resets)
    {
        ContactState state = await ProbeAsync(TimeSpan.FromSeconds(15), closesAfter: TimeSpan.Zero, resets);

        Assert.Equal(ContactState.NotRunning, state);
    }

    private static async Task<ContactState> ProbeAsync(TimeSpan connectionTimeout, TimeSpan closesAfter, bool resets)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        Task<ContactState> probe = PortProbe.RunAsync("127.0.0.1", port, connectionTimeout);
        using (Socket accepted = await listener.AcceptSocketAsync())
        {
            await Task.Delay(closesAfter);
            accepted.LingerState = new LingerOption(resets, 0);
        }

        return await probe;
    }
}
