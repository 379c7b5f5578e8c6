using System.Diagnostics.CodeAnalysis;

namespace HarmonyDB.Simulation;

/// <summary>
/// The future: a binary heap of events. Those of the same moment happen in the order in which they were added.
/// </summary>
internal sealed class EventQueue
{
    // The heap's elements hold no references, so moving them needs no GC write barrier.
    private Place[] _heap = new Place[256];
    private SimulatedEvent[] _events = new SimulatedEvent[256];
    private int[] _free = new int[256];
    private int _freeCount;
    private ulong _lastOrder;

    /// <summary>Number of events.</summary>
    public int Count { get; private set; }

    /// <summary>When the next event is due; the end of time if there is none.</summary>
    public long NextTime => Count == 0 ? long.MaxValue : _heap[0].Time;

    /// <summary>Adds an event.</summary>
    public void Add(in SimulatedEvent added)
    {
        if (Count == _heap.Length)
        {
            Array.Resize(ref _heap, Count * 2);
            Array.Resize(ref _events, Count * 2);
            Array.Resize(ref _free, Count * 2);
        }

        int slot = _freeCount > 0 ? _free[--_freeCount] : Count;
        _events[slot] = added;
        int at = Count++;
        while (at > 0)
        {
            int parent = (at - 1) / 2;
            if (_heap[parent].Time <= added.Time)
            {
                break;
            }

            _heap[at] = _heap[parent];
            at = parent;
        }

        _heap[at] = new Place(added.Time, ++_lastOrder, slot);
    }

    /// <summary>Takes the next event.</summary>
    public bool TryTake([MaybeNullWhen(false)] out SimulatedEvent next)
    {
        if (Count == 0)
        {
            next = default;
            return false;
        }

        int slot = _heap[0].Slot;
        next = _events[slot];
        _events[slot] = default;
        _free[_freeCount++] = slot;
        Place last = _heap[--Count];
        if (Count > 0)
        {
            SinkFromRoot(last);
        }

        return true;
    }

    private void SinkFromRoot(in Place place)
    {
        int at = 0;
        while (true)
        {
            int child = (2 * at) + 1;
            if (child >= Count)
            {
                break;
            }

            if (child + 1 < Count && _heap[child + 1].IsBefore(_heap[child]))
            {
                child++;
            }

            if (!_heap[child].IsBefore(place))
            {
                break;
            }

            _heap[at] = _heap[child];
            at = child;
        }

        _heap[at] = place;
    }

    private readonly struct Place(long time, ulong order, int slot)
    {
        private readonly ulong _order = order;

        public readonly long Time = time;

        public readonly int Slot = slot;

        public bool IsBefore(in Place other) => Time < other.Time || (Time == other.Time && _order < other._order);
    }
}
