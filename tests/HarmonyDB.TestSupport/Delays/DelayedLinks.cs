namespace HarmonyDB.Testing;

/// <summary>
/// Gives the links between the peer addresses of <see cref="NetworkNamespaces"/> a round trip, for any program in them.
/// Needs <c>/dev/net/tun</c> and <c>cc</c>, but no traffic control.
/// </summary>
/// <remarks>
/// It delays IP packets, so TCP's handshake and windows see the round trip too. Partitions work as before, and client
/// addresses have no delay. Dispose it before the network. Not thread-safe.
/// </remarks>
public sealed class DelayedLinks : IDisposable
{
    private const string Device = "delay0";

    // Jumbo frames, since each packet costs three system calls.
    private const int MtuBytes = 9000;

    private readonly Delay _delay = new("link");
    private readonly List<ChildProcess> _forwarders = [];
    private readonly NetworkNamespaces _network;

    /// <exception cref="InvalidOperationException">This machine cannot delay links.</exception>
    public DelayedLinks(NetworkNamespaces network, TimeSpan roundTrip)
    {
        _network = network;
        try
        {
            SetRoundTrip(roundTrip);
            network.SetPeerMtu(MtuBytes);
            for (int node = 0; node < network.Count; node++)
            {
                Divert(node);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Sets the round trip between any two nodes, also for open connections.</summary>
    public void SetRoundTrip(TimeSpan roundTrip)
    {
        for (int node = 0; node < _network.Count; node++)
        {
            SetSendDelay(node, roundTrip / 2);
        }
    }

    /// <summary>Sets the delay of what one node sends. A round trip is the sum of both ends' delays.</summary>
    public void SetSendDelay(int node, TimeSpan delay) => _delay.Set(node, delay);

    /// <inheritdoc/>
    public void Dispose()
    {
        _forwarders.ForEach(forwarder => forwarder.Dispose());
        _delay.Dispose();
    }

    private void Divert(int node)
    {
        string? complaint = null;
        using var started = new ManualResetEventSlim();
        _forwarders.Add(new ChildProcess(
            [.. _network.Wrapper(node), .. _delay.Command(node), Device, "eth0"], new() { OnLine = Started }));
        if (!started.Wait(TimeSpan.FromSeconds(30)) || complaint is not null)
        {
            throw new InvalidOperationException($"The forwarder of a link did not start: {complaint}");
        }

        // The narrower route wins, except for the forwarder, which is bound to eth0. Replies arrive on eth0, so the
        // reverse path filter must be loose.
        string address = _network.PeerAddress(node);
        string script = $"""
            [ "$(cat /proc/sys/net/ipv4/conf/all/rp_filter /proc/sys/net/ipv4/conf/eth0/rp_filter | sort -u)" = 0 ] ||
              echo 2 >/proc/sys/net/ipv4/conf/eth0/rp_filter
            ip link set {Device} mtu {MtuBytes} txqueuelen 8192 up
            ip route add {address[..address.LastIndexOf('.')]}.0/25 dev {Device} src {address}
            """;
        SystemCommand.Run("env", [.. _network.Wrapper(node), "/bin/sh", "-ec", script]);

        void Started(string line)
        {
            complaint = line == "ready" ? null : line;
            started.Set();
        }
    }
}
