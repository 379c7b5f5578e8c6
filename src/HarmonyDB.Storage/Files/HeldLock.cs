using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>A lock file that this process holds. The OS does not say who holds a lock that it refuses.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class HeldLock : IDisposable
{
    private static readonly ConcurrentDictionary<HeldLock, string> Paths = new();

    private readonly SafeFileHandle _handle;

    /// <summary>Takes a lock.</summary>
    /// <param name="path">The lock file.</param>
    /// <param name="open">Opens and locks it.</param>
    /// <exception cref="FileLockedException">It is locked.</exception>
    public HeldLock(string path, Func<string, SafeFileHandle> open)
    {
        // Registered first, so that the loser of a race finds the winner.
        var fullPath = Paths[this] = Path.GetFullPath(path);
        try
        {
            _handle = open(path);
        }
        catch (Exception exception)
        {
            Paths.TryRemove(this, out _);
            if (exception is FileLockedException && Paths.Values.Contains(fullPath))
            {
                throw FileLockedException.ByThisProcess(path);
            }

            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _handle.Dispose();
        Paths.TryRemove(this, out _);
    }
}
