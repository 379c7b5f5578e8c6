namespace HarmonyDB.Storage.Files;

/// <summary>Which name stands for which file, now and on the device, and the changes between the two.</summary>
internal sealed class SimulatedNames
{
    private readonly List<Change> _unflushed = [];
    private SortedDictionary<string, SimulatedInode> _current = new(StringComparer.Ordinal);
    private SortedDictionary<string, SimulatedInode> _durable = new(StringComparer.Ordinal);

    public long TotalBytes => _current.Values.Sum(inode => inode.LengthBytes);

    public SimulatedInode? Find(string path)
    {
        return _current.GetValueOrDefault(path);
    }

    public string[] List(string directory)
    {
        return _current.Keys.Where(path => Path.GetDirectoryName(path) == directory)
            .Select(path => Path.GetFileName(path))
            .ToArray();
    }

    public void Link(string path, SimulatedInode inode)
    {
        Apply(new Change(path, RemovedPath: null, inode));
    }

    public void Unlink(string path)
    {
        Apply(new Change(AddedPath: null, path, _current[path]));
    }

    public void Rename(string from, string to)
    {
        Apply(new Change(to, from, _current[from]));
    }

    /// <summary>
    /// Makes the changes of a directory durable, in their order; a rename between directories waits for both.
    /// </summary>
    public void Flush(string directory)
    {
        var touched = new List<SimulatedInode>();
        foreach (var change in _unflushed)
        {
            change.Directories.Remove(directory);
            if (change.Directories.Count == 0)
            {
                touched.Add(change.Inode);
                if (change.AddedPath is not null && _durable.TryGetValue(change.AddedPath, out var replaced))
                {
                    touched.Add(replaced);
                }

                change.ApplyTo(_durable);
            }
        }

        _unflushed.RemoveAll(change => change.Directories.Count == 0);
        foreach (var inode in touched)
        {
            if (!All().Contains(inode))
            {
                inode.Release();
            }
        }
    }

    /// <summary>Names and files as a power cut leaves them, in memory of their own.</summary>
    /// <param name="reservedBytes">Size each file can grow to.</param>
    /// <param name="random">Chooses what arrived, or null when nothing that was not flushed did.</param>
    public SimulatedNames AfterPowerCut(long reservedBytes, Random? random)
    {
        var survivors = new SimulatedNames();
        foreach (var (path, inode) in NamesAfterPowerCut(random))
        {
            var survivor = inode.AfterPowerCut(reservedBytes, random);
            survivors._current.Add(path, survivor);
            survivors._durable.Add(path, survivor);
        }

        return survivors;
    }

    /// <summary>Cuts the power: unflushed data is lost or partly written.</summary>
    /// <param name="random">Chooses what arrived, or null when nothing that was not flushed did.</param>
    public void CutPower(Random? random)
    {
        var names = NamesAfterPowerCut(random);
        var survivors = names.Values.ToHashSet();
        foreach (var inode in All().Where(inode => !survivors.Contains(inode)).ToArray())
        {
            inode.Release();
        }

        foreach (var inode in names.Values)
        {
            inode.CutPower(random);
        }

        _unflushed.Clear();
        _current = names;
        _durable = new SortedDictionary<string, SimulatedInode>(names, StringComparer.Ordinal);
    }

    /// <summary>A copy of the names and files in its own memory, with the same flushed and unflushed state.</summary>
    public SimulatedNames Copy(long reservedBytes)
    {
        var copies = All().Distinct().ToDictionary(inode => inode, inode => inode.Copy(reservedBytes));
        var copy = new SimulatedNames
        {
            _current = new SortedDictionary<string, SimulatedInode>(
                _current.ToDictionary(name => name.Key, name => copies[name.Value]), StringComparer.Ordinal),
            _durable = new SortedDictionary<string, SimulatedInode>(
                _durable.ToDictionary(name => name.Key, name => copies[name.Value]), StringComparer.Ordinal),
        };
        copy._unflushed.AddRange(_unflushed.Select(
            change => change with { Inode = copies[change.Inode], Directories = [.. change.Directories] }));
        return copy;
    }

    /// <summary>Forgets what is cached of sectors that count as flushed.</summary>
    public void DropCaches()
    {
        foreach (var inode in All().Distinct())
        {
            inode.DropCaches();
        }
    }

    /// <summary>Releases all files. Their memory is freed with their last open handle or mapping.</summary>
    public void Release()
    {
        foreach (var inode in All().Distinct())
        {
            inode.Release();
        }
    }

    private SortedDictionary<string, SimulatedInode> NamesAfterPowerCut(Random? random)
    {
        var names = new SortedDictionary<string, SimulatedInode>(_durable, StringComparer.Ordinal);

        // A file system's journal writes its changes in order, so what arrives is a prefix of them.
        foreach (var change in _unflushed.Take(random?.Next(_unflushed.Count + 1) ?? 0))
        {
            change.ApplyTo(names);
        }

        return names;
    }

    private IEnumerable<SimulatedInode> All()
    {
        return _current.Values.Concat(_durable.Values).Concat(_unflushed.Select(change => change.Inode));
    }

    private void Apply(Change change)
    {
        change.ApplyTo(_current);
        _unflushed.Add(change);
    }

    private sealed record Change(string? AddedPath, string? RemovedPath, SimulatedInode Inode)
    {
        public List<string> Directories { get; init; } = new[] { AddedPath, RemovedPath }
            .OfType<string>().Select(path => Path.GetDirectoryName(path)!).Distinct().ToList();

        public void ApplyTo(SortedDictionary<string, SimulatedInode> names)
        {
            if (RemovedPath is not null && names.GetValueOrDefault(RemovedPath) == Inode)
            {
                names.Remove(RemovedPath);
            }

            if (AddedPath is not null)
            {
                names[AddedPath] = Inode;
            }
        }
    }
}
