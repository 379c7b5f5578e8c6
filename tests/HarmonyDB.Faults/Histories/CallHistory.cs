namespace HarmonyDB.Faults.Histories;

/// <summary>All calls of all clients. Calls are begun by several threads; it is judged when they are over.</summary>
internal sealed class CallHistory
{
    private readonly Lock _gate = new();
    private readonly List<RecordedCall> _calls = [];
    private long _answered;

    /// <summary>The calls, by their number.</summary>
    public IReadOnlyList<RecordedCall> Calls => _calls;

    /// <summary>The number of completed calls that may write. Safe while clients are running.</summary>
    public long AnsweredWrites => Interlocked.Read(ref _answered);

    /// <summary>Begins a call.</summary>
    /// <param name="make">
    /// Makes it of its number; under a lock, so that the list is in the order of the numbers.
    /// </param>
    public RecordedCall Begin(Func<long, RecordedCall> make)
    {
        lock (_gate)
        {
            var call = make(_calls.Count + 1);
            _calls.Add(call);
            return call;
        }
    }

    /// <summary>Counts a write that was acknowledged.</summary>
    public void CountAnsweredWrite() => Interlocked.Increment(ref _answered);
}
