namespace HarmonyDB.Faults.Histories;

/// <summary>
/// A call of a client: a read, or a transaction of comparisons, and of reads, puts and deletes for when they hold. A
/// plain put is a transaction without comparisons. For the one client that makes it.
/// </summary>
/// <param name="id">
/// Its number. Every value that it puts begins with it, so that a revision tells which call made it.
/// </param>
/// <param name="begin">When it began.</param>
internal sealed class RecordedCall(long id, long begin)
{
    /// <summary>Its number, counted from 1.</summary>
    public long Id { get; } = id;

    /// <summary>When it began.</summary>
    public long Begin { get; } = begin;

    /// <summary>When the response arrived; the end of time if none came.</summary>
    public long End { get; private set; } = long.MaxValue;

    /// <summary>What it compares.</summary>
    public IReadOnlyList<KeyCondition> Conditions { get; init; } = [];

    /// <summary>What it puts when all of that holds: a key, a value, and a lease or 0.</summary>
    public IReadOnlyList<(string Key, string Value, long Lease)> Puts { get; init; } = [];

    /// <summary>What it deletes then.</summary>
    public IReadOnlyList<string> Deletes { get; init; } = [];

    /// <summary>
    /// What it reads: a transaction before it writes, or when a comparison does not hold; null for nothing.
    /// </summary>
    public KeyRange? Reads { get; init; }

    /// <summary>The revision that it asks for, or <see cref="Newest"/>.</summary>
    public long AsOf { get; init; }

    /// <summary>Whether it may return stale data. A read of an old revision never promises more.</summary>
    public bool IsSerializable { get; init; }

    /// <summary><see cref="AsOf"/> of a call that wants what there is now.</summary>
    public static long Newest => 0;

    /// <summary>How it ended.</summary>
    public CallOutcome Outcome { get; private set; }

    /// <summary>Whether all comparisons held.</summary>
    public bool Succeeded { get; private set; }

    /// <summary>The revision in the header of the response.</summary>
    public long Revision { get; private set; }

    /// <summary>Its results for <see cref="Reads"/>.</summary>
    public IReadOnlyList<KeyVersion> Seen { get; private set; } = [];

    /// <summary>Whether it changes anything when its comparisons hold.</summary>
    public bool MayWrite => Puts.Count > 0 || Deletes.Count > 0;

    /// <summary>Whether it changed something, and says so.</summary>
    public bool Wrote => Outcome == CallOutcome.Answered && Succeeded && MayWrite;

    /// <summary>Whether it must be explained by one order of all calls that respects their times.</summary>
    public bool IsLinearizable => Outcome == CallOutcome.Answered && !IsSerializable && AsOf == Newest;

    /// <summary>Records the response.</summary>
    public void Answer(bool succeeded, long revision, IReadOnlyList<KeyVersion> seen, long end)
    {
        (Outcome, Succeeded, Revision, Seen, End) = (CallOutcome.Answered, succeeded, revision, seen, end);
    }

    /// <summary>It did not happen.</summary>
    public void Refuse() => Outcome = CallOutcome.Refused;

    /// <inheritdoc/>
    public override string ToString() =>
        $"call {Id} from {Begin} to {(End == long.MaxValue ? "?" : End)}, {Outcome}, "
        + $"{(Succeeded ? "succeeded" : "did not")}, revision {Revision}: "
        + $"if [{string.Join(", ", Conditions)}] put [{string.Join(", ", Puts)}] delete [{string.Join(", ", Deletes)}] "
        + $"read {Reads} as of {AsOf}"
        + $"{(IsSerializable ? " serializable" : "")}, saw [{string.Join(", ", Seen)}]";
}
