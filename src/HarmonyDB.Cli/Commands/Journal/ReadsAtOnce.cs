using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>
/// Lets reads run at once until one times out. On a slow link they share the bandwidth, and so miss deadlines that
/// each would meet alone. From then on they run one at a time. Thread-safe.
/// </summary>
internal sealed class ReadsAtOnce
{
    private readonly Lock _gate = new();
    private readonly HashSet<Task> _running = [];

    // Null while reads run at once. Then it ends when all earlier reads have ended.
    private Task? _earlier;

    /// <summary>Makes a read. If that times out beside others, it is made once more alone.</summary>
    public Task<T> RunAsync<T>(Func<Task<T>> read) => RunAsync(read, read);

    /// <summary>The same with another way to read on a slow link.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> read, Func<Task<T>> readAlone)
    {
        if (TryStart(read) is { } started)
        {
            try
            {
                return await started;
            }
            catch (RequestTimeoutException)
            {
                // If the server is gone, the next attempt reports that.
            }
            finally
            {
                lock (_gate)
                {
                    _running.Remove(started);
                }
            }
        }

        lock (_gate)
        {
            Task<T> alone = AfterAsync(_earlier ?? WhenEndedAsync([.. _running]), readAlone);
            _earlier = alone;
            started = alone;
        }

        return await started;
    }

    private static async Task WhenEndedAsync(Task[] reads) =>
        await Task.WhenAll(reads).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // A read that fails alone also fails those behind it, which would each wait for a deadline.
    private static async Task<T> AfterAsync<T>(Task earlier, Func<Task<T>> read)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return await read();
    }

    private Task<T>? TryStart<T>(Func<Task<T>> read)
    {
        lock (_gate)
        {
            if (_earlier is not null)
            {
                return null;
            }

            Task<T> started = read();
            _running.Add(started);
            return started;
        }
    }
}
