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

    /// <summary>Whether the next write should name its version.</summary>
    public bool IsAvailable => Volatile.Read(ref _rejectedAt) is var rejectedAt
        && (rejectedAt == 0 || Stopwatch.GetElapsedTime(rejectedAt) > RecheckInterval);

    /// <summary>Notes that the cluster is too old for expected versions.</summary>
    public void Rejected() => Volatile.Write(ref _rejectedAt, Stopwatch.GetTimestamp());

    /// <summary>Makes a write with the expected version, or with null if the cluster is too old for one.</summary>
    public async Task<T> WriteAsync<T>(StreamVersion? expected, Func<StreamVersion?, Task<T>> write)
    {
        if (expected is not null && IsAvailable)
        {
            try
            {
                return await write(expected).ConfigureAwait(false);
            }
            catch (ClusterVersionException)
            {
                Rejected();
            }
        }

        return await write(null).ConfigureAwait(false);
    }
}
