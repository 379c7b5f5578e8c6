using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Makes writes that name their stream's version, or plain ones while the cluster is below version 3. Thread-safe.
/// </summary>
internal sealed class VersionFence
{
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);

    // When the cluster last rejected an expected version; 0 if it never has.
    private long _rejectedAt;

    /// <summary>Appends. A stream that has used the first sequence number is a conflict at every version.</summary>
    public Task<AppendResult> AppendAsync(
        IEventStreams streams, AppendRequest request, StreamVersion? expected, CancellationToken cancellationToken) =>
        WriteAsync(
            expected, version => streams.AppendAsync(request with { ExpectedVersion = version }, cancellationToken));

    /// <summary>Makes a write with the expected version, or with null if the cluster is too old for one.</summary>
    public async Task<T> WriteAsync<T>(StreamVersion? expected, Func<StreamVersion?, Task<T>> write)
    {
        long rejectedAt = Volatile.Read(ref _rejectedAt);
        if (expected is not null && (rejectedAt == 0 || Stopwatch.GetElapsedTime(rejectedAt) > RecheckInterval))
        {
            try
            {
                return await write(expected).ConfigureAwait(false);
            }
            catch (ClusterVersionException)
            {
                Volatile.Write(ref _rejectedAt, Stopwatch.GetTimestamp());
            }
        }

        return await write(null).ConfigureAwait(false);
    }
}
