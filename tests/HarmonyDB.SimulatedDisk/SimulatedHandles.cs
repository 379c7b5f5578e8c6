namespace HarmonyDB.Storage.Files;

/// <summary>
/// The open files and the mappings of a <see cref="SimulatedDisk"/>, and what Windows rejects because of them. These
/// are its strictest rules, those of file systems without POSIX semantics. Guarded by the disk's lock.
/// </summary>
internal sealed class SimulatedHandles
{
    private readonly Dictionary<object, SimulatedInode> _holders = [];
    private readonly Dictionary<string, SimulatedInode> _deleted = new(StringComparer.Ordinal);

    /// <summary>Counts an open file or a mapping.</summary>
    public void Add(object holder, SimulatedInode inode) => _holders.Add(holder, inode);

    /// <summary>Counts it no longer.</summary>
    public void Remove(object holder)
    {
        if (_holders.Remove(holder, out SimulatedInode? inode) && !_holders.ContainsValue(inode))
        {
            foreach (string path in _deleted.Where(name => name.Value == inode).Select(name => name.Key).ToList())
            {
                _deleted.Remove(path);
            }
        }
    }

    /// <summary>The process has ended.</summary>
    public void Clear()
    {
        _holders.Clear();
        _deleted.Clear();
    }

    /// <summary>Notes a deletion: the name stays taken until the file is closed.</summary>
    public void NoteDeleted(string path, SimulatedInode inode)
    {
        if (_holders.ContainsValue(inode))
        {
            _deleted[path] = inode;
        }
    }

    /// <summary>Rejects the deletion or truncation of a mapped file.</summary>
    public void ThrowIfMapped(string path, SimulatedInode inode)
    {
        if (_holders.Any(holder => holder.Value == inode && holder.Key is IDiskMapping))
        {
            throw Denied(path, "it is mapped");
        }
    }

    /// <summary>Rejects a name that an open file still has.</summary>
    public void ThrowIfTaken(string path, SimulatedInode? current)
    {
        if (_deleted.ContainsKey(path) || (current is not null && _holders.ContainsValue(current)))
        {
            throw Denied(path, "it is open");
        }
    }

    private static UnauthorizedAccessException Denied(string path, string reason) =>
        new($"Access to the path '{path}' is denied: {reason}.");
}
