using System.ComponentModel;

namespace HarmonyDB.Client;

/// <summary>Bounds the memory that answers to reads take, all of them together, from when they are read until whoever asked has done with them.</summary>
/// <remarks>Safe for use from any thread.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AnswerBudget
{
    private long _bytes;

    /// <summary>Creates a budget of which nothing is taken.</summary>
    /// <param name="bytesMaximum">Most bytes at a time; at least 1.</param>
    public AnswerBudget(long bytesMaximum)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMaximum, 1);
        BytesMaximum = bytesMaximum;
    }

    /// <summary>Most bytes at a time.</summary>
    public long BytesMaximum { get; }

    /// <summary>What is taken now, in bytes.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Begins an answer, which has taken nothing yet.</summary>
    /// <param name="copies">How many times its keys and values will be in memory until they are sent; at least 1.</param>
    /// <returns>What the answer takes. Dispose it when the answer is not held any more.</returns>
    public AnswerShare Begin(int copies = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(copies, 1);
        return new AnswerShare(this, copies);
    }

    internal bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) <= BytesMaximum)
        {
            return true;
        }

        Return(bytes);
        return false;
    }

    internal void Return(long bytes) => Interlocked.Add(ref _bytes, -bytes);
}

/// <summary>What one answer takes of an <see cref="AnswerBudget"/>. For one thread at a time.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AnswerShare : IDisposable
{
    // A key's record and those of its message, with the arrays and lists that they are in.
    private const int KeyOverheadBytes = 320;

    private readonly AnswerBudget _budget;
    private readonly int _copies;

    internal AnswerShare(AnswerBudget budget, int copies)
    {
        _budget = budget;
        _copies = copies;
    }

    /// <summary>What it has taken, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>For implementations of <see cref="IHarmonyDb"/>, before they copy keys into the answer.</summary>
    /// <param name="keys">How many.</param>
    /// <param name="dataBytes">What is copied of keys and values, once.</param>
    /// <exception cref="TooManyRequestsException">There is not as much left. What was taken before stays taken until this is disposed.</exception>
    public void Take(long keys, long dataBytes)
    {
        long bytes = (_copies * dataBytes) + (keys * KeyOverheadBytes);
        if (!_budget.TryTake(bytes))
        {
            throw new TooManyRequestsException(
                $"The answer takes {bytes} bytes, and all that are under way may take {_budget.BytesMaximum} together. "
                + "Ask again later, for fewer keys at a time, or page by page.");
        }

        Bytes += bytes;
    }

    /// <summary>Gives back what it has taken.</summary>
    public void Dispose()
    {
        _budget.Return(Bytes);
        Bytes = 0;
    }
}
