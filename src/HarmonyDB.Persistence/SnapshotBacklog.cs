using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Bounds the memory of snapshots that are serialized and not yet saved. For one actor.</summary>
internal sealed class SnapshotBacklog
{
    /// <summary>From this many bytes on, further snapshots wait to be serialized.</summary>
    public const int MaxBytes = 64 << 20;

    private readonly WeightedSemaphore _bytes = new(MaxBytes);
    private Task _last = Task.CompletedTask;

    /// <summary>
    /// Serializes a snapshot after the earlier ones. Unless the backlog is full, that is before it returns, since some
    /// applications pass mutable state. The caller disposes of the permit when the save has ended.
    /// </summary>
    public async Task<(StreamSnapshot Snapshot, IDisposable Permit)> AddAsync(Func<StreamSnapshot> serialize)
    {
        var added = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task earlier = _last;
        _last = added.Task;
        try
        {
            await earlier.ConfigureAwait(false);
            StreamSnapshot snapshot = serialize();

            // One huge snapshot must not hold up all others.
            int bytes = Math.Min(snapshot.Data.Length, MaxBytes / 4);
            return (snapshot, await _bytes.AcquireAsync(bytes, default).ConfigureAwait(false));
        }
        finally
        {
            added.SetResult();
        }
    }
}
