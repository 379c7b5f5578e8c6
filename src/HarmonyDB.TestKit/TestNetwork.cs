using System.Collections.Concurrent;
using Akka.Actor.Setup;

namespace HarmonyDB.Testing;

/// <summary>Says which nodes, identified by their ports, reach each other.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class TestNetwork : Setup
{
    private readonly ConcurrentDictionary<int, bool> _crashed = new();
    private readonly ConcurrentDictionary<int, int> _crashes = new();
    private readonly ConcurrentDictionary<(int, int), bool> _cutLinks = new();
    private volatile Dictionary<int, int> _sides = [];
    private volatile bool _isClosing;

    /// <summary>Where the first members wait until all of them listen. Set before they start.</summary>
    public Rendezvous Listening { get; set; } = new([]);

    /// <summary>Whether all nodes are stopping, so that a connection that ends is not to be replaced.</summary>
    public bool IsClosing
    {
        get => _isClosing;
        set => _isClosing = value;
    }

    /// <summary>Replaces the partition. The ports that no group lists are on one more side.</summary>
    public void Partition(IEnumerable<IEnumerable<int>> groups) =>
        _sides = groups.SelectMany((group, index) => group.Select(port => (port, index + 1))).ToDictionary();

    /// <summary>Cuts the link between two ports whatever the partition is.</summary>
    public void CutLink(int first, int second) => _cutLinks[(first, second)] = _cutLinks[(second, first)] = true;

    /// <summary>Ends the partition, and repairs all links.</summary>
    public void Heal()
    {
        _sides = [];
        _cutLinks.Clear();
    }

    /// <summary>Cuts a port off whatever the partition is, or ends that.</summary>
    public void SetCrashed(int port, bool isCrashed)
    {
        _crashed[port] = isCrashed;
        _crashes[port] = CrashesOf(port) + (isCrashed ? 1 : 0);
    }

    /// <summary>How often a port's node has crashed.</summary>
    public int CrashesOf(int port) => _crashes.GetValueOrDefault(port);

    /// <summary>Whether frames pass between two ports.</summary>
    public bool Connects(int first, int second)
    {
        Dictionary<int, int> sides = _sides;
        return sides.GetValueOrDefault(first) == sides.GetValueOrDefault(second)
            && !_cutLinks.ContainsKey((first, second))
            && !_crashed.GetValueOrDefault(first) && !_crashed.GetValueOrDefault(second);
    }
}
