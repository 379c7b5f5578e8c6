using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>The extended attribute of a file that was closed without a failed write. Only on Linux.</summary>
/// <remarks>Errors are ignored: without the mark, the next opening only has a cold cache.</remarks>
internal static partial class CleanMark
{
    private const string Name = "user.harmonydb.clean";

    public static void Set(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = SetAttribute(file, Name, "1", 1, 0);
        }
    }

    public static bool Take(SafeFileHandle file) => OperatingSystem.IsLinux() && RemoveAttribute(file, Name) == 0;

    [LibraryImport("libc", EntryPoint = "fsetxattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetAttribute(SafeFileHandle file, string name, string value, nuint size, int flags);

    [LibraryImport("libc", EntryPoint = "fremovexattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RemoveAttribute(SafeFileHandle file, string name);
}
