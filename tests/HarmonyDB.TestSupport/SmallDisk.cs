using System.Diagnostics;

namespace HarmonyDB.Testing;

/// <summary>A tmpfs of a fixed size, mounted until it is disposed.</summary>
public sealed class SmallDisk(string path) : IDisposable
{
    /// <summary>Why a test is skipped if <see cref="TryMount"/> fails.</summary>
    public const string Requirement = "Needs root on Linux, to mount a small tmpfs.";

    /// <summary>Mounts one. Returns null where that is not possible: only root can mount, and only on Linux.</summary>
    public static SmallDisk? TryMount(string path, int mebibytes)
    {
        Directory.CreateDirectory(path);
        return OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
            && Run("mount", "-t", "tmpfs", "-o", $"size={mebibytes}m,mode=700", "tmpfs", path)
                ? new SmallDisk(path)
                : null;
    }

    /// <inheritdoc/>
    public void Dispose() => Run("umount", "--lazy", path);

    private static bool Run(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true });
        process!.WaitForExit();
        return process.ExitCode == 0;
    }
}
