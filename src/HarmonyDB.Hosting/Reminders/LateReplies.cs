namespace HarmonyDB.Hosting;

/// <summary>
/// The attempts of a target that have timed out, and whose replies still count. Their number has a limit, and their
/// time has none. Thread-safe.
/// </summary>
internal sealed class LateReplies(TimeProvider time, int capacity = 1024)
{
    // Otherwise a long backlog would displace each attempt before its reply.
    private static readonly TimeSpan KeepAtLeast = TimeSpan.FromMinutes(10);

    private readonly List<Entry> _entries = [];

    /// <summary>Waits for a reply, and returns whether it came before the attempt was forgotten.</summary>
    public async Task<bool> WaitAsync(string id, int attempt, Task reply)
    {
        var removed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var entry = new Entry(id, attempt > 1, time.GetTimestamp(), removed);
        lock (_entries)
        {
            _entries.Add(entry);
            if (_entries.Count > capacity)
            {
                // Long work replies to its first attempt first.
                Remove(_entries.Find(each => each.IsRetry && IsOld(each)) ?? _entries.Find(IsOld) ?? entry);
            }
        }

        await Task.WhenAny(reply, removed.Task).ConfigureAwait(false);
        lock (_entries)
        {
            Remove(entry);
        }

        return reply.IsCompleted;
    }

    /// <summary>Forgets the attempts of a reminder that has succeeded.</summary>
    public void Forget(string id)
    {
        lock (_entries)
        {
            _entries.FindAll(each => each.Id == id).ForEach(Remove);
        }
    }

    private bool IsOld(Entry entry) => time.GetElapsedTime(entry.Since) >= KeepAtLeast;

    private void Remove(Entry entry)
    {
        _entries.Remove(entry);
        entry.Removed.TrySetResult();
    }

    private sealed record Entry(string Id, bool IsRetry, long Since, TaskCompletionSource Removed);
}
