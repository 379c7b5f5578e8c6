using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Samples.LeaderElection;

/// <summary>
/// What an elected candidate holds. It may be lost at any time, so everything that must not be done twice is done
/// through <see cref="PutAsync"/>.
/// </summary>
internal sealed class Leadership
{
    private readonly IHarmonyDb _database;
    private readonly byte[] _key;
    private readonly long _lease;
    private readonly TimeSpan _timeToLive;
    private readonly long _renewed;

    /// <summary>Creates the leadership of an elected candidate.</summary>
    /// <param name="database">The database.</param>
    /// <param name="key">What was won.</param>
    /// <param name="lease">The lease that it lives by.</param>
    /// <param name="timeToLive">How long that lives when it is not renewed.</param>
    /// <param name="renewed">When it was last asked to be, as <see cref="Stopwatch.GetTimestamp"/> has it.</param>
    /// <param name="token">The revision at which it was won.</param>
    public Leadership(IHarmonyDb database, byte[] key, long lease, TimeSpan timeToLive, long renewed, long token)
    {
        (_database, _key, _lease, _timeToLive, _renewed, Token) = (database, key, lease, timeToLive, renewed, token);
    }

    /// <summary>
    /// The fencing token, which is larger than any earlier leader's. Pass it to other services, which reject tokens
    /// smaller than one they have seen.
    /// </summary>
    public long Token { get; }

    /// <summary>Writes something only a leader may write.</summary>
    /// <returns>Whether it was written; false if this candidate no longer leads.</returns>
    public async Task<bool> PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken) =>
        (await _database.TxnAsync(
                new TxnRequest
                {
                    Compares = [TxnCompare.CreateRevision(_key, TxnCompareResult.Equal, Token)],
                    Success = [new PutRequest(key, value)],
                },
                cancellationToken))
            .Succeeded;

    /// <summary>
    /// Keeps the leadership while it runs, and returns when the leadership is lost. The work must then stop too,
    /// including work that the database cannot reject.
    /// </summary>
    /// <param name="cancellationToken">Ends it sooner.</param>
    public async Task KeepAsync(CancellationToken cancellationToken)
    {
        // A lease lives at least that long after it was asked for. A quarter is left for the work to end.
        var quarter = _timeToLive / 4;
        var renewed = _renewed;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            while (_timeToLive - quarter - Stopwatch.GetElapsedTime(renewed) is var left && left > TimeSpan.Zero)
            {
                end.CancelAfter(left);
                await Task.Delay(quarter, end.Token);
                var asked = Stopwatch.GetTimestamp();
                try
                {
                    await _database.WithTimeout(quarter).KeepAliveAsync(_lease, end.Token);
                    renewed = asked;
                }
                catch (HarmonyException failure) when (failure is not LeaseException)
                {
                    // No leader, for now. There may be one again before the lease ends.
                }
            }
        }
        catch (Exception over)
            when (over is LeaseException
                || (over is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            // Another may lead from now on.
        }
    }

    /// <summary>Resigns, so that the next candidate need not wait for the lease to expire.</summary>
    public Task ResignAsync() => TryRevokeAsync(_database, _lease);

    /// <summary>Ends a lease now, or leaves it to its end.</summary>
    public static async Task TryRevokeAsync(IHarmonyDb database, long lease)
    {
        try
        {
            await database.RevokeLeaseAsync(lease, CancellationToken.None);
        }
        catch (HarmonyException)
        {
            // It ends by itself.
        }
    }
}
