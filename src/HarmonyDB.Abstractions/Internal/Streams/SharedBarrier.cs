namespace HarmonyDB.Client;

/// <summary>
/// Lets a series of reads share one read barrier. The first is linearizable. Each later one sees at least what the
/// earlier ones saw, and needs no round trip on a member that has applied as much. Thread-safe.
/// </summary>
internal sealed class SharedBarrier
{
    private readonly Lock _gate = new();
    private StorePoint? _seen;
    private bool _isLost;

    /// <summary>The newest state that a read has seen; null if the next read must be linearizable.</summary>
    public StorePoint? Seen
    {
        get
        {
            lock (_gate)
            {
                return _isLost ? null : _seen;
            }
        }
    }

    /// <summary>The same streams, with their reads in this series. A wrapper's all stay linearizable.</summary>
    public IEventStreams Share(IEventStreams streams) => (streams as IOwnStreams)?.Behind(this) ?? streams;

    /// <summary>Notes the state that served a read, before its caller sees the result.</summary>
    public void Advance(StorePoint served)
    {
        lock (_gate)
        {
            StorePoint seen = _seen ?? served;

            // The indexes of two clusters cannot be compared.
            _isLost |= served.ClusterId != seen.ClusterId;
            _seen = served.AppliedIndex > seen.AppliedIndex ? served : seen;
        }
    }

    /// <summary>Reads keys from a state that is no older than <see cref="Seen"/>, which stays as it is.</summary>
    public async Task<RangeResult> RangeAsync(
        IHarmonyDb database, RangeRequest request, CancellationToken cancellationToken)
    {
        if (Seen is { } seen)
        {
            try
            {
                RangeResult local = await database.RangeAsync(request with { Serializable = true }, cancellationToken)
                    .ConfigureAwait(false);
                if (local.Header.ClusterId == seen.ClusterId && local.Header.Revision >= seen.Revision)
                {
                    return local;
                }
            }
            catch (RequestTimeoutException)
            {
                // The member may be rebuilding its store. A linearizable read waits for that.
            }
        }

        return await database.RangeAsync(request, cancellationToken).ConfigureAwait(false);
    }
}

/// <summary>A state of a cluster's store, which is the same on all members.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="AppliedIndex">The last log entry in it.</param>
/// <param name="Revision">The revision of its keys.</param>
internal readonly record struct StorePoint(ulong ClusterId, ulong AppliedIndex, long Revision);
