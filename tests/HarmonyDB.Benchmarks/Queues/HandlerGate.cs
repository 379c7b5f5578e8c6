using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Queues;

/// <summary>Makes the handlers of a process wait while a backlog builds up, and counts those that pass.</summary>
internal sealed class HandlerGate
{
    private volatile TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _openedAt;
    private long _passedAt;
    private int _passed;

    /// <summary>How many have passed since it opened, and the seconds until the last of them.</summary>
    public string Progress =>
        $"{Volatile.Read(ref _passed)} {Stopwatch.GetElapsedTime(_openedAt, _passedAt).TotalSeconds}";

    /// <summary>Returns whether it was closed.</summary>
    public bool Open()
    {
        _openedAt = Stopwatch.GetTimestamp();
        return _open.TrySetResult();
    }

    /// <summary>Returns how many have passed.</summary>
    public int Close()
    {
        _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return Interlocked.Exchange(ref _passed, 0);
    }

    public async Task PassAsync(CancellationToken token)
    {
        await _open.Task.WaitAsync(token);
        _passedAt = Stopwatch.GetTimestamp();
        Interlocked.Increment(ref _passed);
    }
}
