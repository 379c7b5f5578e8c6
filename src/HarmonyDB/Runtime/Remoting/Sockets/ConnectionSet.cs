namespace HarmonyDB.Remoting.Sockets;

/// <summary>The connections of one direction, and their threads. Thread-safe.</summary>
internal sealed class ConnectionSet(int capacity)
{
    // The oldest first.
    private readonly List<(SocketConnection Connection, Task Ended)> _open = [];
    private bool _isClosed;

    /// <summary>Runs a connection on a thread of its own, and then disposes it.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="run">Serves it.</param>
    /// <param name="failed">Receives what <paramref name="run"/> throws.</param>
    /// <exception cref="IOException">The set is full or closed, or no thread can be started.</exception>
    public void Start(SocketConnection connection, Action run, Action<Exception> failed)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_open)
        {
            if (_isClosed || _open.Count >= capacity)
            {
                throw new IOException(_isClosed
                    ? "The transport is shut down"
                    : $"{capacity} connections are open; raise harmony.peer.max-connections if all are needed");
            }

            SocketThread.Start("reader", Run);
            _open.Add((connection, ended.Task));
        }

        void Run()
        {
            try
            {
                run();
            }
            catch (Exception e)
            {
                failed(e);
            }

            connection.Dispose();
            lock (_open)
            {
                _open.Remove((connection, ended.Task));
            }

            ended.SetResult();
        }
    }

    /// <summary>
    /// If the set is full, ends its oldest connection that is not established and waits for its thread. So silent
    /// clients cannot keep peers out.
    /// </summary>
    public void EvictIfFull()
    {
        (SocketConnection? Connection, Task? Ended) oldest;
        lock (_open)
        {
            oldest = _open.Count < capacity ? default : _open.Find(open => !open.Connection.IsEstablished);
        }

        oldest.Connection?.Close();
        oldest.Ended?.Wait(SocketThread.PollInterval);
    }

    /// <summary>Closes all connections, and completes when they have ended.</summary>
    public Task CloseAsync()
    {
        lock (_open)
        {
            _isClosed = true;
            _open.ForEach(open => open.Connection.Close());
            return Task.WhenAll(_open.Select(open => open.Ended));
        }
    }
}
