namespace HarmonyDB.Client;

/// <summary>One response's share of an <see cref="AnswerBudget"/>. Not thread-safe.</summary>
internal sealed class AnswerShare : IDisposable
{
    // A key's record and those of its message, with the arrays and lists that they are in.
    private const int KeyOverheadBytes = 320;

    private readonly AnswerBudget _budget;
    private readonly int _copies;

    // What this share holds of the budget: Bytes, and the unused part of a reservation.
    private long _heldBytes;
    private long _lastReservedBytes;

    internal AnswerShare(AnswerBudget budget, int copies)
    {
        _budget = budget;
        _copies = copies;
        MaxBytes = budget.BytesMaximum;
    }

    /// <summary>What it has taken, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The most that this share may take, even if the budget has more.</summary>
    internal long MaxBytes { get; set; }

    /// <summary>What the share would hold had its last <see cref="Take"/> not failed; 0 if none has failed.</summary>
    internal long WantedBytes { get; private set; }

    /// <summary>
    /// If set, a node returns ranges without their keys. For each range, in order, it adds a sequence that reads them
    /// from <see cref="Snapshot"/> a page at a time, and that may be enumerated more than once.
    /// </summary>
    internal List<IEnumerable<KeyValue>>? DeferredRanges { get; set; }

    /// <summary>What <see cref="DeferredRanges"/> read from. The share owns it.</summary>
    internal IDisposable? Snapshot { get; set; }

    /// <summary>For implementations of <see cref="IHarmonyDb"/>, before they copy keys into the response.</summary>
    /// <param name="keys">How many.</param>
    /// <param name="dataBytes">The size of the keys and values that are copied, counted once.</param>
    /// <exception cref="TooManyRequestsException">
    /// The budget has too little left. Earlier reservations stay until this share is disposed.
    /// </exception>
    public void Take(long keys, long dataBytes)
    {
        long bytes = (_copies * dataBytes) + (keys * KeyOverheadBytes);
        long total = Bytes + bytes;
        bool mustQueue = total > AnswerBudget.MaxSmallBytes && _lastReservedBytes == 0 && _budget.HasWaiters;
        if (total > MaxBytes || (total > _heldBytes && (mustQueue || !_budget.TryTake(total - _heldBytes))))
        {
            WantedBytes = total;
            throw new TooManyRequestsException(
                $"The response needs {bytes} bytes, and all responses in flight may take {_budget.BytesMaximum} "
                    + "together. Retry later, or read fewer keys at a time.");
        }

        Bytes = total;
        _heldBytes = Math.Max(_heldBytes, total);
    }

    /// <summary>Gives back what it has taken.</summary>
    public void Dispose()
    {
        DeferredRanges?.Clear();
        Snapshot?.Dispose();
        Snapshot = null;
        Bytes = 0;
        WantedBytes = 0;
        ReturnUnused();
    }

    /// <summary>Gives everything back, then waits until it can reserve bytes for another attempt.</summary>
    internal async Task ReserveAsync(long bytes, CancellationToken cancellationToken)
    {
        Dispose();

        // A read that takes its bytes in many steps would otherwise need an attempt for each.
        _lastReservedBytes = Math.Min(MaxBytes, Math.Max(bytes, 2 * _lastReservedBytes));
        await _budget.TakeAsync(_lastReservedBytes, cancellationToken).ConfigureAwait(false);
        _heldBytes = _lastReservedBytes;
    }

    /// <summary>Gives back the part of a reservation that was not taken.</summary>
    internal void ReturnUnused()
    {
        if (_heldBytes > Bytes)
        {
            _budget.Return(_heldBytes - Bytes);
            _heldBytes = Bytes;
        }
    }
}
