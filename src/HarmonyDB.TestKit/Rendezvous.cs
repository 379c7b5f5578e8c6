namespace HarmonyDB.Testing;

/// <summary>A point at which nodes, identified by their ports, wait for each other.</summary>
/// <remarks>Thread-safe. A node may arrive repeatedly.</remarks>
internal sealed class Rendezvous(IEnumerable<int> ports)
{
    private readonly HashSet<int> _missing = [.. ports];
    private readonly TaskCompletionSource _complete = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes once all nodes have arrived.</summary>
    public Task ArriveAsync(int port)
    {
        lock (_missing)
        {
            _missing.Remove(port);
            if (_missing.Count == 0)
            {
                _complete.TrySetResult();
            }
        }

        return _complete.Task;
    }
}
