namespace HarmonyDB.Testing;

/// <summary>
/// Gives the <c>fsync</c> and <c>fdatasync</c> calls of any program a fixed duration. Needs Linux 5.19 and <c>cc</c>.
/// </summary>
/// <remarks>
/// The calls do not reach the disk, so the data survives a kill, but no power cut. Concurrent calls overlap. Writes
/// with <c>O_DSYNC</c> are not affected. Not thread-safe.
/// </remarks>
public sealed class DelayedFlushes : IDisposable
{
    private readonly Delay _delay = new("flush");
    private readonly int _nodes;

    /// <exception cref="InvalidOperationException">This machine cannot delay flushes.</exception>
    public DelayedFlushes(int nodes, TimeSpan flushTime)
    {
        _nodes = nodes;
        try
        {
            SetFlushTime(flushTime);
            SystemCommand.Run("env", [.. Wrapper(0), "true"]);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// The command prefix that delays a program and all that it starts. The program keeps the process id. Put the
    /// prefix before a command that changes the user.
    /// </summary>
    public IReadOnlyList<string> Wrapper(int node) => _delay.Command(node);

    /// <summary>Sets the duration of all nodes' later flushes.</summary>
    public void SetFlushTime(TimeSpan flushTime)
    {
        for (int node = 0; node < _nodes; node++)
        {
            SetFlushTime(node, flushTime);
        }
    }

    /// <summary>Sets the duration of one node's later flushes.</summary>
    public void SetFlushTime(int node, TimeSpan flushTime) => _delay.Set(node, flushTime);

    /// <inheritdoc/>
    public void Dispose() => _delay.Dispose();
}
