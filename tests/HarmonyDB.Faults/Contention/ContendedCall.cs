namespace HarmonyDB.Faults.Contention;

/// <summary>What an entry holds.</summary>
/// <param name="Amount">A balance, a stock, or 1 for a name that is taken.</param>
/// <param name="Writer">The id of the call that has written it; 0 if none has.</param>
internal sealed record Holding(long Amount, long Writer);

/// <summary>How a call has ended for its caller.</summary>
internal enum CallEnd
{
    /// <summary>It has returned.</summary>
    Committed,

    /// <summary>Its body has thrown after it had written, and the caller has got that exception.</summary>
    Refused,

    /// <summary>The database has said that nothing was written.</summary>
    Failed,

    /// <summary>It may have committed.</summary>
    Unknown,
}

/// <summary>A transaction that adds amounts to some entries, and appends its id to the journal.</summary>
/// <param name="Id">From 1 on.</param>
/// <param name="Changes">The entries, each with its amount.</param>
/// <param name="Start">The timestamp before the call.</param>
internal sealed record ContendedCall(long Id, (string Key, long Amount)[] Changes, long Start)
{
    /// <summary>What its last attempt has read of each entry.</summary>
    public Holding[] Seen { get; init; } = new Holding[Changes.Length];

    /// <summary>The timestamp after the call.</summary>
    public long End { get; init; }

    public CallEnd Outcome { get; init; }
}
