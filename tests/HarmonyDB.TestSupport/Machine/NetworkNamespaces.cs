using System.Diagnostics;
using System.Globalization;

namespace HarmonyDB.Testing;

/// <summary>
/// A small private network on this machine that can be partitioned: a network namespace for each node, with two
/// interfaces. One connects to the other nodes over a switch (a bridge), from which it can be unplugged. The other
/// connects to the host and is never cut, so that clients reach both sides of a partition. Needs root and iproute2.
/// </summary>
/// <remarks>
/// <para>Not thread-safe. A partition silently drops traffic, as a failed switch does: connections stay open and notice
/// only through their timeouts. Partitioning and healing are in effect when the method returns; packets already in
/// flight may still arrive.</para>
/// <para>Everything it creates has a name that begins with <see cref="Prefix"/>, and is removed by that name on
/// disposal: stop the processes in it first. If this process exits without disposing, even by SIGKILL, a guard (a shell
/// that waits for the end of its input) removes it. Anything that an earlier process still left behind is removed by
/// the next <see cref="Create"/>.</para>
/// </remarks>
public sealed class NetworkNamespaces : IDisposable
{
    /// <summary>The maximum number of nodes in one network.</summary>
    public const int NodesMaximum = 9;

    private const int FirstNetwork = 200;
    private const int LastNetwork = 254;
    private const string CommandSeconds = "20";

    // Removes everything that begins with the prefix: namespaces, then links. Deleting one end of a pair deletes the
    // other, so a second deletion may find nothing.
    private const string RemoveScript = """
        for n in $(ip netns list | cut -d' ' -f1 | grep "^$0"); do ip netns del "$n"; done
        for l in $(ip -o link | cut -d: -f2 | tr -d ' ' | cut -d@ -f1 | grep "^$0"); do
          ip link del "$l" 2>/dev/null
        done
        exit 0
        """;

    // The guard ignores the signals that a terminal sends to the group: it must live as long as the process it guards.
    private const string GuardScript =
        $"trap '' INT TERM HUP; read -r done; [ \"$done\" = done ] || sleep 1; {RemoveScript}";

    private static int _created;

    private readonly int _network;
    private readonly Process _guard;
    private readonly HashSet<(int From, int To)> _oneWayCuts = [];
    private bool _isThere = true;

    private NetworkNamespaces(string prefix, int network, int nodes)
    {
        Prefix = prefix;
        Count = nodes;
        _network = network;
        var start = new ProcessStartInfo("/bin/sh") { RedirectStandardInput = true, RedirectStandardError = true };
        foreach (var argument in (string[])["-c", GuardScript, prefix])
        {
            start.ArgumentList.Add(argument);
        }

        _guard = Process.Start(start)!;
    }

    /// <summary>What the names of all its namespaces and interfaces begin with.</summary>
    public string Prefix { get; }

    /// <summary>Number of nodes.</summary>
    public int Count { get; }

    /// <summary>Why this machine cannot create such a network; null if it can. Tries every step.</summary>
    public static string? Obstacle()
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return "only root on Linux may make network namespaces";
        }

        try
        {
            using var probe = Create(2);
            probe.Isolate(0);
            probe.Heal();
            return SystemCommand.TryRun("ip", ["netns", "exec", probe.Name(0), "true"], out var complaint)
                ? null
                : complaint.Trim();
        }
        catch (InvalidOperationException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Makes a network; all nodes reach each other.</summary>
    /// <param name="nodes">How many, 1 to <see cref="NodesMaximum"/>.</param>
    /// <exception cref="InvalidOperationException">The OS rejected a step; nothing is left behind.</exception>
    public static NetworkNamespaces Create(int nodes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, NodesMaximum);
        RemoveOrphans();
        var prefix = string.Create(
            CultureInfo.InvariantCulture, $"h{Environment.ProcessId}x{Interlocked.Increment(ref _created)}-");
        var made = new NetworkNamespaces(prefix, FreeNetwork(), nodes);
        try
        {
            made.Make();
            return made;
        }
        catch
        {
            made.Dispose();
            throw;
        }
    }

    /// <summary>Name of a node's namespace, for <c>ip netns exec</c>.</summary>
    public string Name(int node) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}n{node + 1}");

    /// <summary>A node's address as the other nodes see it; unreachable from the host.</summary>
    public string PeerAddress(int node) => string.Create(CultureInfo.InvariantCulture, $"10.{_network}.0.{node + 1}");

    /// <summary>A node's address as clients on this machine see it; never cut.</summary>
    public string ClientAddress(int node) => string.Create(CultureInfo.InvariantCulture, $"10.{_network}.1.{node + 1}");

    /// <summary>The command prefix that runs a program in a node's namespace under the same process id.</summary>
    public IReadOnlyList<string> Wrapper(int node) => ["ip", "netns", "exec", Name(node)];

    /// <summary>
    /// Nodes of one group reach only each other; nodes in no group are isolated. Replaces the previous partition.
    /// One-way cuts remain.
    /// </summary>
    /// <param name="groups">Disjoint groups of positions, counted from 0.</param>
    public void Partition(params IReadOnlyList<IReadOnlyList<int>> groups)
    {
        var cables = new string?[Count];
        for (var group = 0; group < groups.Count; group++)
        {
            foreach (var node in groups[group])
            {
                if (cables[node] is not null)
                {
                    throw new ArgumentException($"Node {node} is in two groups.", nameof(groups));
                }

                cables[node] = Switch(group);
            }
        }

        // Unplug everything first: nodes of different groups must not share a switch in between.
        for (var node = 0; node < Count; node++)
        {
            Ip("link", "set", PeerCable(node), "nomaster");
        }

        for (var node = 0; node < Count; node++)
        {
            if (cables[node] is { } plug)
            {
                Ip("link", "set", PeerCable(node), "master", plug);
            }
        }
    }

    /// <summary>Some nodes reach no other node, the rest reach each other.</summary>
    public void Isolate(params IReadOnlyList<int> nodes) => Partition([.. Enumerable.Range(0, Count).Except(nodes)]);

    /// <summary>
    /// Takes a node's link to the others down, so that its kernel sees it (no carrier): connections notice it sooner
    /// than a partition.
    /// </summary>
    public void TakeLinkDown(int node) => Ip("link", "set", PeerCable(node), "down");

    /// <summary>Drops what one node sends to another; the other direction keeps working.</summary>
    public void CutOneWay(int from, int to)
    {
        if (_oneWayCuts.Add((from, to)))
        {
            Ip("-n", Name(from), "route", "add", "blackhole", $"{PeerAddress(to)}/32");
        }
    }

    /// <summary>Restores all connectivity.</summary>
    public void Heal()
    {
        foreach (var (from, to) in _oneWayCuts)
        {
            Ip("-n", Name(from), "route", "del", "blackhole", $"{PeerAddress(to)}/32");
        }

        _oneWayCuts.Clear();
        for (var node = 0; node < Count; node++)
        {
            Ip("link", "set", PeerCable(node), "up");
        }

        Partition([.. Enumerable.Range(0, Count)]);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_isThere)
        {
            return;
        }

        _isThere = false;
        _guard.StandardInput.WriteLine("done");
        _guard.WaitForExit();
        _guard.Dispose();
    }

    /// <summary>Sets the largest packet between the nodes. The switches follow their ports.</summary>
    internal void SetPeerMtu(int bytes)
    {
        for (var node = 0; node < Count; node++)
        {
            Ip("link", "set", PeerCable(node), "mtu", $"{bytes}");
            Ip("-n", Name(node), "link", "set", "eth0", "mtu", $"{bytes}");
        }
    }

    private void Make()
    {
        // A switch for each group there can be, and one for clients, which has our own address.
        for (var group = 0; group < Count; group++)
        {
            Ip("link", "add", Switch(group), "type", "bridge");
            Ip("link", "set", Switch(group), "up");
        }

        var clients = $"{Prefix}c";
        Ip("link", "add", clients, "type", "bridge");
        Ip("address", "add", string.Create(CultureInfo.InvariantCulture, $"10.{_network}.1.254/24"), "dev", clients);
        Ip("link", "set", clients, "up");
        for (var node = 0; node < Count; node++)
        {
            Ip("netns", "add", Name(node));
            Ip("-n", Name(node), "link", "set", "lo", "up");
            Plug(node, PeerCable(node), "eth0", PeerAddress(node), Switch(0));
            Plug(node, $"{clients}{node + 1}", "eth1", ClientAddress(node), clients);
        }
    }

    private void Plug(int node, string cable, string inside, string address, string into)
    {
        Ip("link", "add", cable, "type", "veth", "peer", "name", inside, "netns", Name(node));
        Ip("-n", Name(node), "address", "add", $"{address}/24", "dev", inside);
        Ip("-n", Name(node), "link", "set", inside, "up");
        Ip("link", "set", cable, "master", into);
        Ip("link", "set", cable, "up");
    }

    private string Switch(int group) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}s{group + 1}");

    private string PeerCable(int node) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}p{node + 1}");

    // The kernel may wait for references to a device that is going away; a run must not wait with it for ever.
    private static void Ip(params IReadOnlyList<string> arguments) =>
        SystemCommand.Run("timeout", [CommandSeconds, "ip", .. arguments]);

    private static int FreeNetwork()
    {
        var taken = SystemCommand.Run("timeout", CommandSeconds, "ip", "-4", "route", "show");
        var count = LastNetwork - FirstNetwork + 1;
        for (var i = 0; i < count; i++)
        {
            // Two concurrent runs start at different numbers.
            var candidate = FirstNetwork + ((Environment.ProcessId + i) % count);
            if (!taken.Contains(
                string.Create(CultureInfo.InvariantCulture, $"10.{candidate}."), StringComparison.Ordinal))
            {
                return candidate;
            }
        }

        throw new InvalidOperationException(
            $"Every network from 10.{FirstNetwork} to 10.{LastNetwork} has a route already.");
    }

    // Removes the networks of processes that have exited. If a process id was reused, its network stays until that
    // process exits.
    private static void RemoveOrphans()
    {
        foreach (var line in SystemCommand.Run("timeout", CommandSeconds, "ip", "netns", "list")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var name = line.Split(' ')[0];
            var end = name.IndexOf('x', StringComparison.Ordinal);
            if (end > 1 && name[0] == 'h' && name.Contains("-n", StringComparison.Ordinal)
                && int.TryParse(name.AsSpan(1, end - 1), NumberStyles.None, CultureInfo.InvariantCulture, out var owner)
                && !Directory.Exists($"/proc/{owner}"))
            {
                SystemCommand.TryRun(
                    "/bin/sh", ["-c", RemoveScript, name[..(name.IndexOf('-', StringComparison.Ordinal) + 1)]], out _);
            }
        }
    }
}
