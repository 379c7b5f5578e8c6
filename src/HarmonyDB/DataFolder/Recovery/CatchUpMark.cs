using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>catch-up.pending</c>: the store was made anew, or is that of a member that has joined, and lacks what the cluster has. It is there before anything is applied, and until all
/// of that is durable: a node that is started again meanwhile would take an old state for the current one.
/// </summary>
/// <remarks>Safe for use from any thread.</remarks>
internal sealed class CatchUpMark(Disk disk, string directory)
{
    private readonly string _path = Path.Combine(directory, "catch-up.pending");
    private ulong _caughtUpAt;

    /// <summary>Whether it is there.</summary>
    public bool IsSet => disk.FileExists(_path);

    /// <summary>Makes it, durably.</summary>
    /// <exception cref="DiskFullException">There is no room even for its name.</exception>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Set()
    {
        disk.Open(_path, DiskFileMode.OpenOrCreate).Dispose();
        disk.FlushDirectory(directory);
    }

    /// <summary>The store has all that there was; it may not be durable yet.</summary>
    /// <param name="appliedIndex">What it has applied.</param>
    public void CaughtUp(ulong appliedIndex) => Volatile.Write(ref _caughtUpAt, appliedIndex);

    /// <summary>Deletes it, once the store has caught up and is durable that far.</summary>
    /// <param name="durableIndex">What the store has applied durably.</param>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Settle(ulong durableIndex)
    {
        ulong caughtUpAt = Volatile.Read(ref _caughtUpAt);
        if (caughtUpAt == 0 || durableIndex < caughtUpAt)
        {
            return;
        }

        try
        {
            if (IsSet)
            {
                disk.Delete(_path);
                disk.FlushDirectory(directory);
            }

            Volatile.Write(ref _caughtUpAt, 0);
        }
        catch (DiskFullException)
        {
            // Some file systems need space to delete: it goes after a later checkpoint.
        }
    }
}
