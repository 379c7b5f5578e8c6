using System.IO.MemoryMappedFiles;

namespace HarmonyDB.Testing;

/// <summary>One of the C programs in this folder, compiled, and the delays that its processes read.</summary>
/// <remarks>They are in C because .NET's timers and collections are too coarse for a delay of 1 ms.</remarks>
internal sealed class Delay : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly string _program;

    /// <exception cref="InvalidOperationException">The program cannot be compiled.</exception>
    public Delay(string name)
    {
        _program = _folder.File(name);
        try
        {
            Extract("delay.h");
            SystemCommand.Run("cc", "-O2", "-o", _program, Extract($"{name}.c"));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The program and its first argument. The node's delay must have been set.</summary>
    public IReadOnlyList<string> Command(int node) => [_program, FileOf(node)];

    // One aligned store, so that a running program never reads half of it.
    public void Set(int node, TimeSpan delay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        using var file = MemoryMappedFile.CreateFromFile(FileOf(node), FileMode.OpenOrCreate, null, sizeof(long));
        using MemoryMappedViewAccessor view = file.CreateViewAccessor();
        view.Write(0, delay.Ticks * TimeSpan.NanosecondsPerTick);
    }

    public void Dispose() => _folder.Dispose();

    private string FileOf(int node) => _folder.File($"{node}.delay");

    private string Extract(string name)
    {
        using var source = new StreamReader(typeof(Delay).Assembly.GetManifestResourceStream(name)!);
        return _folder.Write(name, source.ReadToEnd());
    }
}
