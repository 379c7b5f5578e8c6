using System.Runtime.InteropServices;
using System.Text;

namespace HarmonyDB.Archive;

/// <summary>Gives a file a name that does not exist yet, so that only one of two callers succeeds.</summary>
/// <remarks>Except on Windows, <c>File.Move</c> looks for the target first and then renames, so both could.</remarks>
internal static class ExclusiveNames
{
    private const int AlreadyExists = 17;
    private const int InvalidArgument = 22;
    private const int LinuxNoSuchCall = 38;
    private const int AppleNotSupported = 45;
    private const int LinuxNotSupported = 95;
    private const int CurrentDirectory = -100;
    private const uint LinuxNoReplace = 1;
    private const uint AppleExclusive = 4;

    /// <returns>False if the name exists. The temporary file may remain in either case.</returns>
    public static bool TryPublish(string temporary, string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            return TryPublish(temporary, path, (from, to) => ErrorOf(Link(Terminated(from), Terminated(to))), Rename);
        }

        try
        {
            File.Move(temporary, path);
            return true;
        }
        catch (IOException) when (File.Exists(path))
        {
            return false;
        }
    }

    /// <summary>The same with two calls that return 0 or an error number. An SMB share has only the second.</summary>
    public static bool TryPublish(
        string temporary, string path, Func<string, string, int> link, Func<string, string, int> rename)
    {
        int error = link(temporary, path);
        return (error is 0 or AlreadyExists ? error : rename(temporary, path)) switch
        {
            0 => true,
            AlreadyExists => false,
            InvalidArgument or LinuxNoSuchCall or LinuxNotSupported or AppleNotSupported =>
                throw new ArchiveStoreException(
                    $"The file system of '{path}' has neither hard links nor exclusive renames, so two writers could "
                    + "overwrite each other. Use another one, or give a mounted bucket's own URL.",
                    isTransient: false),
            int other => throw new IOException($"'{path}' cannot be created: {Marshal.GetPInvokeErrorMessage(other)}"),
        };
    }

    /// <summary>Renames a file unless the target exists, and returns 0 or an error number.</summary>
    public static int Rename(string from, string to)
    {
        try
        {
            return ErrorOf(OperatingSystem.IsLinux()
                ? LinuxRename(CurrentDirectory, Terminated(from), CurrentDirectory, Terminated(to), LinuxNoReplace)
                : AppleRename(Terminated(from), Terminated(to), AppleExclusive));
        }
        catch (EntryPointNotFoundException)
        {
            return LinuxNoSuchCall;
        }
    }

    private static int ErrorOf(int result) => result == 0 ? 0 : Marshal.GetLastPInvokeError();

    private static byte[] Terminated(string path) => Encoding.UTF8.GetBytes(path + '\0');

    [DllImport("libc", EntryPoint = "link", SetLastError = true)]
    private static extern int Link(byte[] existing, byte[] created);

    [DllImport("libc", EntryPoint = "renameat2", SetLastError = true)]
    private static extern int LinuxRename(int fromDirectory, byte[] from, int toDirectory, byte[] to, uint flags);

    [DllImport("libc", EntryPoint = "renamex_np", SetLastError = true)]
    private static extern int AppleRename(byte[] from, byte[] to, uint flags);
}
