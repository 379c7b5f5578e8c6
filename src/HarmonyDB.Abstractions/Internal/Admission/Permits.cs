namespace HarmonyDB.Client;

/// <summary>
/// Decides which waiting requests start, and which are refused because they could no longer finish in time. Every wait
/// for capacity in a node, a client or the collections is one of these.
/// </summary>
/// <remarks>
/// Pure, and not thread-safe. A lane is open while the window has room, or while it has less than its share in flight.
/// Open lanes without a backlog go first, and among equals the oldest request. So without load there is one order.
/// </remarks>
/// <param name="minWindow">The least weight that may be in flight.</param>
/// <param name="maxWindow">The most that the window grows to.</param>
/// <param name="refuse">Gets each request that leaves without a permit, and whether load had held it back.</param>
internal sealed class Permits<T>(long minWindow, long maxWindow, Action<T, bool> refuse)
    where T : PermitRequest
{
    // Each lane may always use one part in this many of the window.
    private const int LaneShare = 4;

    private readonly Window _window = new(minWindow, maxWindow);
    private readonly WaitingLine<T>[] _lines = [.. Enum.GetValues<Lane>().Select(_ => new WaitingLine<T>())];
    private readonly long[] _held = new long[(int)Lane.Upkeep];
    private long _arrivals;

    /// <summary>The requests that wait, by lane.</summary>
    public IReadOnlyList<WaitingLine<T>> Lines => _lines;

    /// <summary>How many requests wait.</summary>
    public int Count { get; private set; }

    /// <summary>Their weight.</summary>
    public long Weight { get; private set; }

    /// <summary>The weight of the permits that are held.</summary>
    public long InFlight { get; private set; }

    /// <summary>Queues a new request.</summary>
    public void Add(T request)
    {
        _arrivals++;
        if (request.Ticket is { Number: 0 } ticket)
        {
            ticket.Number = _arrivals;
        }

        request.Place = (request.Ticket?.Number ?? _arrivals, _arrivals);
        PutBack(request);
    }

    /// <summary>Queues a request at the place that it has.</summary>
    public void PutBack(T request)
    {
        Count++;
        Weight += request.Weight;
        _lines[(int)request.Lane].Add(request);
    }

    /// <summary>Begins an empty permit; null if no open lane has a request.</summary>
    /// <param name="now">The time.</param>
    /// <param name="firstLane">The lanes before this one stay closed, for another reason than load.</param>
    public Permit? TryBegin(TimeSpan now, Lane firstLane = default)
    {
        long size = _window.SizeAt(now);
        bool isProbing = _window.IsProbing(now, InFlight);
        long small = InFlight - _held[(int)Lane.Bulk] - _held[(int)Lane.Uploads];
        (int open, bool hasRequest) = (0, false);
        for (Lane lane = firstLane; lane <= Lane.Upkeep; lane++)
        {
            WaitingLine<T> line = _lines[(int)lane];
            bool hasRoom = (lane < Lane.Bulk ? small : InFlight) < size;

            // The last window of a backlog gains nothing from a probe, and could miss its deadline for it.
            bool pauses = isProbing && line.HeldSince is not null && line.Weight > size;
            if (lane == Lane.Upkeep || (!pauses && (hasRoom || _held[(int)lane] < size / LaneShare)))
            {
                open |= 1 << (int)lane;
                hasRequest |= line.Count > 0;
            }
            else if (line.Count > 0)
            {
                line.HeldSince ??= now;
            }
        }

        return hasRequest ? new Permit(open, InFlight, now) { CompletedBefore = _window.CompletedWeight } : null;
    }

    /// <summary>The next request that a permit may take; null if there is none.</summary>
    public T? Peek(Permit permit)
    {
        while (Next(permit) is { } request)
        {
            bool isHeld = _lines[(int)request.Lane].HeldSince is not null;
            if (!MustLeave(request, isHeld, permit.GrantedAt))
            {
                return request;
            }

            Remove(request);
            refuse(request, isHeld);
        }

        return null;
    }

    /// <summary>Adds the request that <see cref="Peek"/> has returned to the permit.</summary>
    public void Grant(Permit permit, T request)
    {
        int lane = (int)request.Lane;
        if (_lines[lane].HeldSince is not null && !request.HasStarted)
        {
            request.Ticket?.Waited += permit.GrantedAt - request.ArrivedAt;
        }

        Remove(request);
        if (request.Lane != Lane.Upkeep)
        {
            Grow(permit, request.Lane, request.Weight);
        }
    }

    /// <summary>Adds weight to a permit that is held, whether or not the window has room.</summary>
    public void Grow(Permit permit, Lane lane, long weight)
    {
        permit.Held[(int)lane] += weight;
        permit.Weight += weight;
        _held[(int)lane] += weight;
        InFlight += weight;
    }

    /// <summary>Takes out the request that <see cref="Peek"/> has returned, without a permit.</summary>
    public void Remove(T request) => Uncount(_lines[(int)request.Lane].TakeFirst());

    /// <summary>Learns the cluster's pace from a permit whose requests have completed. Release it next.</summary>
    public void Measure(Permit permit, TimeSpan now)
    {
        if (permit.Weight > 0)
        {
            _window.Completed(permit, InFlight, now);
        }
    }

    /// <summary>Ends a permit whose attempt is over or presumed lost. A second call does nothing.</summary>
    public void Release(Permit? permit)
    {
        for (int lane = 0; permit is not null && lane < _held.Length; lane++)
        {
            _held[lane] -= permit.Held[lane];
            InFlight -= permit.Held[lane];
            permit.Held[lane] = 0;
        }
    }

    /// <summary>Refuses the requests that have waited too long. Call it regularly while any wait.</summary>
    public void Expire(TimeSpan now)
    {
        foreach (WaitingLine<T> line in _lines.Where(line => line.Count > 0))
        {
            bool isHeld = line.HeldSince is not null;
            foreach (T request in line.TakeExpired(now, each => MustLeave(each, isHeld, now) || each.Deadline <= now))
            {
                Uncount(request);
                refuse(request, isHeld);
            }
        }
    }

    /// <summary>Takes out all requests that wait.</summary>
    public T[] TakeAll()
    {
        Count = 0;
        Weight = 0;
        return [.. _lines.SelectMany(line => line.TakeAll())];
    }

    private void Uncount(T request)
    {
        Count--;
        Weight -= request.Weight;
    }

    private bool MustLeave(T request, bool isHeld, TimeSpan now)
    {
        request.Extend(_window.LastCompletion);
        return request.IsWithdrawn || (isHeld && !request.HasStarted && request.StartBy(_window) <= now);
    }

    private T? Next(Permit permit)
    {
        WaitingLine<T>? next = null;
        for (int lane = 0; lane < _lines.Length; lane++)
        {
            WaitingLine<T> line = _lines[lane];
            if (permit.Opens(lane) && line.Count > 0 && (next is null || RankOf(line).CompareTo(RankOf(next)) < 0))
            {
                next = line;
            }
        }

        return next?.First;

        static (bool, long) RankOf(WaitingLine<T> line) => (line.HeldSince is not null, line.First!.Place.Call);
    }
}
