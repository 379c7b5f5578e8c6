namespace HarmonyDB.Benchmarks.Journal;

/// <summary>
/// A control group below this process's own, which limits the memory of the processes in it, page cache included.
/// </summary>
internal sealed class MemoryLimit : IDisposable
{
    private MemoryLimit(string path) => Path = path;

    public string Path { get; }

    /// <summary>Creates one; null if this process may not.</summary>
    public static MemoryLimit? TryCreate(long bytes)
    {
        string[][] groups = [.. File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3))];
        (string parent, string file) = groups.FirstOrDefault(group => group[1] == "memory") is { } version1
            ? ($"/sys/fs/cgroup/memory{version1[2]}", "memory.limit_in_bytes")
            : ($"/sys/fs/cgroup{groups[^1][2]}", "memory.max");
        var limit = new MemoryLimit($"{parent}/harmony-{Guid.NewGuid():N}");
        try
        {
            Directory.CreateDirectory(limit.Path);
            File.WriteAllText($"{limit.Path}/{file}", $"{bytes}");
            return limit;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            limit.Dispose();
            return null;
        }
    }

    /// <summary>Moves this process into a group, unless the path is empty.</summary>
    public static void Enter(string path)
    {
        if (path.Length > 0)
        {
            File.WriteAllText($"{path}/cgroup.procs", $"{Environment.ProcessId}");
        }
    }

    /// <summary>Removes the group. Its processes must have ended.</summary>
    public void Dispose()
    {
        if (Directory.Exists(Path))
        {
            Directory.Delete(Path);
        }
    }
}
