namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Lets one thread at a time change the durable states. Reentrant, and taken before <see cref="Store.StateLock"/>.
/// </summary>
internal sealed class DurabilityLock
{
    private readonly Lock _lock = new();
    private int _waiting;

    /// <summary>Whether a thread waits to enter. A paced checkpoint then finishes at full speed.</summary>
    internal bool IsAwaited => Volatile.Read(ref _waiting) != 0;

    internal Lock.Scope Enter()
    {
        Interlocked.Increment(ref _waiting);
        try
        {
            return _lock.EnterScope();
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }
}
