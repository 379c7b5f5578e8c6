using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>catch-up.pending</c>, which marks a store that is behind the cluster because it was rebuilt or its
/// member has just joined. It is created before anything is applied, and stays until the store has durably caught up.
/// Otherwise a node that restarts meanwhile would mistake an old state for the current one.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class CatchUpMark(Disk disk, string directory)
{
    private readonly string _path = Path.Combine(directory, "catch-up.pending");
    private ulong _caughtUpAt;

    /// <summary>Whether the file exists.</summary>
    public bool IsSet => disk.FileExists(_path);

    /// <summary>Creates the file, durably.</summary>
    /// <exception cref="DiskFullException">There is no space even for its directory entry.</exception>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Set()
    {
        disk.Open(_path, DiskFileMode.OpenOrCreate).Dispose();
        disk.FlushDirectory(directory);
    }

    /// <summary>Notes that the store has caught up. That may not be durable yet.</summary>
    /// <param name="appliedIndex">The store's applied index.</param>
    public void CaughtUp(ulong appliedIndex) => Volatile.Write(ref _caughtUpAt, appliedIndex);

    /// <summary>Deletes the file once the store has durably caught up.</summary>
    /// <param name="durableIndex">The store's durable applied index.</param>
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
            // Some file systems need space to delete. Retry after a later checkpoint.
        }
    }
}
