using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Appends with <see cref="AppendRequest.ExpectedVersion"/>, or without it while the cluster is below version 3.
/// Thread-safe.
/// </summary>
internal sealed class VersionFence
{
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);

    // When the cluster last rejected an expected version; 0 if it never has.
    private long _rejectedAt;

    /// <summary>Appends. A stream that has used the first sequence number is a conflict at every version.</summary>
    public async Task<AppendResult> AppendAsync(
        IEventStreams streams, AppendRequest request, StreamVersion? expected, CancellationToken cancellationToken)
    {
        long rejectedAt = Volatile.Read(ref _rejectedAt);
        if (expected is not null && (rejectedAt == 0 || Stopwatch.GetElapsedTime(rejectedAt) > RecheckInterval))
        {
            try
            {
                return await streams.AppendAsync(request with { ExpectedVersion = expected }, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (ClusterVersionException)
            {
                Volatile.Write(ref _rejectedAt, Stopwatch.GetTimestamp());
            }
        }

        return await streams.AppendAsync(request, cancellationToken).ConfigureAwait(false);
    }
}
