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

    /// <summary>The lease has ended by the time of day alone.</summary>
    Clock,

    /// <summary>The store does not keep up with the log.</summary>
    Behind,
}

/// <summary>A read lease as its holder's readers see it. Pure.</summary>
internal sealed record ReadLeaseView(HeldLease Lease, UnappliedWrites Writes)
{
    /// <summary>Decides on a read, which took this view after its call began.</summary>
    /// <param name="read">What it depends on.</param>
    /// <param name="applied">An index that its snapshot will have.</param>
    /// <param name="now">The monotonic clock, read after the view was taken.</param>
    public LeaseVerdict Judge(in ReadScope read, ulong applied, TimeSpan now) =>
        now >= Lease.Until ? LeaseVerdict.NoLease
        : Writes.Concern(read, applied, Lease.Through.Value) ? LeaseVerdict.Unapplied
        : LeaseVerdict.Local;
}
