using HarmonyDB.Client;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Whether a read lease serves a read, or why not.</summary>
internal enum LeaseVerdict
{
    Local,

    /// <summary>The member has no lease, or it has ended.</summary>
    NoLease,

    /// <summary>An entry that the store lacks may change the result.</summary>
    Unapplied,

    /// <summary>The lease has expired by the wall clock but not by the monotonic clock, as after a suspend.</summary>
    Clock,

    /// <summary>The store does not keep up with the log.</summary>
    Behind,
}

/// <summary>A read lease as its holder's readers see it. Pure.</summary>
internal sealed record ReadLeaseView(HeldLease Lease, UnappliedWrites Writes)
{
    /// <summary>
    /// Decides whether the lease can serve a read. The caller must have obtained this view after the read's call began.
    /// </summary>
    /// <param name="read">What the read's result depends on.</param>
    /// <param name="applied">An index that the store has applied.</param>
    /// <param name="now">The monotonic clock, read after the view was taken.</param>
    public LeaseVerdict Judge(in ReadScope read, ulong applied, TimeSpan now) =>
        now >= Lease.Until ? LeaseVerdict.NoLease
        : Writes.Concern(read, applied, Lease.Through.Value) ? LeaseVerdict.Unapplied
        : LeaseVerdict.Local;
}
