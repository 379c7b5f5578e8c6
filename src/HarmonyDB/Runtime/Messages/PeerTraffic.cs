using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>Counts the bytes of this process's peer messages in one direction, by peer. Thread-safe.</summary>
internal sealed class PeerTraffic
{
    // Ids come from the network. Further ones count as MemberId.None, like messages that name no member.
    private const int MaxPeers = 256;

    private readonly ConcurrentDictionary<MemberId, StrongBox<long>> _bytes = new();
    private readonly StrongBox<long> _other = new();
    private int _peers;

    /// <summary>Serialized messages, by receiver.</summary>
    public static PeerTraffic Sent { get; } = new();

    /// <summary>Deserialized messages, by sender.</summary>
    public static PeerTraffic Received { get; } = new();

    /// <summary>The totals so far.</summary>
    public IEnumerable<(MemberId Peer, long Bytes)> Totals => _bytes
        .Select(peer => (peer.Key, Volatile.Read(ref peer.Value.Value)))
        .Append((MemberId.None, Volatile.Read(ref _other.Value)));

    public void Add(MemberId peer, int bytes)
    {
        if (!_bytes.TryGetValue(peer, out StrongBox<long>? total))
        {
            bool hasCapacity = !peer.IsNone && _peers < MaxPeers && Interlocked.Increment(ref _peers) <= MaxPeers;
            total = hasCapacity ? _bytes.GetOrAdd(peer, new StrongBox<long>()) : _other;
        }

        Interlocked.Add(ref total.Value, bytes);
    }
}
