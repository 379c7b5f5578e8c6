using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Decides whether the database may have caused a failure. The error cannot tell: a handler that waits for the
/// database, directly or through an actor, just times out. Thread-safe for one reader and one caller that asks.
/// </summary>
/// <param name="context">The projection.</param>
/// <param name="raftTerm">The database's term as of now.</param>
internal sealed class OutageDetector(ProjectionContext context, ulong raftTerm)
{
    private static readonly TimeSpan SlowProbe = TimeSpan.FromSeconds(1);

    private ulong _raftTerm = raftTerm;
    private long _readingSince;
    private bool _hadSlowRead;

    private bool IsReadSlow => Volatile.Read(ref _readingSince) is not 0 and var since
        && Stopwatch.GetElapsedTime(since) > context.Projection.HandlerTimeout / 2;

    /// <summary>Notes that the handler waits for a read of its model.</summary>
    public void BeginRead() => Volatile.Write(ref _readingSince, Stopwatch.GetTimestamp());

    public void EndRead()
    {
        _hadSlowRead |= IsReadSlow;
        Volatile.Write(ref _readingSince, 0);
    }

    /// <summary>Whether the database is slow now, or has been slow or had an election since the last call.</summary>
    /// <exception cref="HarmonyException">It is unavailable.</exception>
    public async Task<bool> HadOutageAsync(CancellationToken cancellationToken)
    {
        bool wasSlow = IsReadSlow | Interlocked.Exchange(ref _hadSlowRead, false);
        long started = Stopwatch.GetTimestamp();
        StoredProjection probe =
            await StoredProjection.ReadAsync(context.Database, context.Keys, cancellationToken).ConfigureAwait(false);
        bool hadElection = probe.Header.RaftTerm != _raftTerm;
        _raftTerm = probe.Header.RaftTerm;
        return wasSlow || hadElection || Stopwatch.GetElapsedTime(started) > SlowProbe;
    }
}
