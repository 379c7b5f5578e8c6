namespace HarmonyDB.Remoting.Sockets;

/// <summary>The threads of the socket transport.</summary>
internal static class SocketThread
{
    /// <summary>The longest wait for a socket. Not every OS ends that wait when the socket is shut down.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <exception cref="IOException">The process can start no more threads.</exception>
    public static Thread Start(string role, ThreadStart work)
    {
        try
        {
            var thread = new Thread(work) { IsBackground = true, Name = $"socket-{role}" };
            thread.UnsafeStart();
            return thread;
        }
        catch (OutOfMemoryException e)
        {
            throw new IOException("No thread can be started; raise the process's limit on threads or memory", e);
        }
    }
}
