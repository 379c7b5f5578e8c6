namespace HarmonyDB.Leases;

/// <summary>
/// Leases ordered by when they are due. It is a binary heap whose elements know their index, so a lease that ends early
/// is removed at once and the queue never outgrows the number of leases.
/// </summary>
internal sealed class LeaseQueue
{
    private readonly List<LeaseTimer> _heap = [];

    /// <summary>The lease that is due first; null when there is none.</summary>
    public LeaseTimer? First => _heap.Count > 0 ? _heap[0] : null;

    /// <summary>Adds a lease that is in no queue.</summary>
    public void Add(LeaseTimer lease)
    {
        lease.QueueIndex = _heap.Count;
        _heap.Add(lease);
        Rise(lease);
    }

    /// <summary>Removes a queued lease.</summary>
    public void Remove(LeaseTimer lease)
    {
        LeaseTimer last = _heap[^1];
        _heap.RemoveAt(_heap.Count - 1);
        if (last != lease)
        {
            Place(last, lease.QueueIndex);
            Sift(last);
        }
    }

    /// <summary>Changes when a queued lease is due.</summary>
    public void Move(LeaseTimer lease, TimeSpan due)
    {
        lease.Due = due;
        Sift(lease);
    }

    /// <summary>Removes all leases.</summary>
    public void Clear() => _heap.Clear();

    private void Sift(LeaseTimer lease)
    {
        Rise(lease);
        Sink(lease);
    }

    private void Rise(LeaseTimer lease)
    {
        int at = lease.QueueIndex;
        while (at > 0 && _heap[(at - 1) / 2].Due > lease.Due)
        {
            Place(_heap[(at - 1) / 2], at);
            at = (at - 1) / 2;
        }

        Place(lease, at);
    }

    private void Sink(LeaseTimer lease)
    {
        int at = lease.QueueIndex;
        for (int child = (2 * at) + 1; child < _heap.Count; child = (2 * at) + 1)
        {
            if (child + 1 < _heap.Count && _heap[child + 1].Due < _heap[child].Due)
            {
                child++;
            }

            if (_heap[child].Due >= lease.Due)
            {
                break;
            }

            Place(_heap[child], at);
            at = child;
        }

        Place(lease, at);
    }

    private void Place(LeaseTimer lease, int at)
    {
        _heap[at] = lease;
        lease.QueueIndex = at;
    }
}
