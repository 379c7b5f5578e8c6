using HarmonyDB.Client;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Watches;

/// <summary>Which events a watcher wants, and with which fields.</summary>
internal sealed class WatchTarget
{
    private readonly bool _withoutPuts;
    private readonly bool _withoutDeletes;

    public WatchTarget(WatchRequest request)
    {
        // The caller may reuse its memory before the watch begins.
        Key = request.Key.ToArray();
        RangeEnd = request.RangeEnd.ToArray();
        WantsPrevious = request.PreviousKeyValues;
        _withoutPuts = request.WithoutPuts;
        _withoutDeletes = request.WithoutDeletes;
    }

    /// <summary>The key, or the first key of the range.</summary>
    public byte[] Key { get; }

    /// <summary>By etcd's rules; see <see cref="RangeBounds"/>.</summary>
    public byte[] RangeEnd { get; }

    /// <summary>Whether events carry the previous key-value.</summary>
    public bool WantsPrevious { get; }

    /// <summary>If set, only the keys of the range that it accepts are read from the history.</summary>
    public Func<ReadOnlySpan<byte>, bool>? HistoryFilter { get; init; }

    /// <summary>Whether the filters let an event through.</summary>
    public bool Wants(bool isDelete) => isDelete ? !_withoutDeletes : !_withoutPuts;

    /// <summary>Whether it is an event for this watcher.</summary>
    public bool Wants(EventRecord @event) =>
        Wants(@event.IsDelete) && RangeBounds.Of(Key, RangeEnd).Contains(@event.Key)
        && HistoryFilter?.Invoke(@event.Key) != false;
}
