using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>What files need on Windows and on no other system.</summary>
internal static class WindowsFiles
{
    /// <summary>The HRESULT of truncating a file that is mapped.</summary>
    public const int FileIsMapped = unchecked((int)0x800704C8);

    // FILE_FLAG_BACKUP_SEMANTICS, without which a directory cannot be opened.
    private const FileOptions AllowsDirectory = (FileOptions)0x02000000;

    private const int InvalidFunction = 1;
    private const int AccessDenied = 5;
    private const int NotSupported = 50;
    private const int InvalidParameter = 87;

    /// <summary>Flushes a directory's entries, where the file system can.</summary>
    /// <returns>0, or the system's error number.</returns>
    public static int FlushDirectory(string path)
    {
        try
        {
            using SafeFileHandle directory = File.OpenHandle(
                path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, AllowsDirectory);
            int error = SystemCalls.FlushFile(directory);
            return error is InvalidFunction or AccessDenied or NotSupported or InvalidParameter ? 0 : error;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return SystemCalls.NoSuchFile;
        }
        catch (Exception e) when (e is UnauthorizedAccessException || SystemCalls.IsLocked(e.HResult))
        {
            // A parent that this user may not write to, such as the root of a drive. NTFS journals its changes in
            // order, so the next flush of a file covers them.
            return 0;
        }
    }

    /// <summary>Repeats a change of a name for some seconds while a virus scanner or an indexer has the file.</summary>
    /// <param name="change">Deletes or renames.</param>
    /// <param name="isReplacing">
    /// Whether it may replace a file, which fails as "access denied" while that is open.
    /// </param>
    public static void WhileBusy(Action change, bool isReplacing)
    {
        foreach (TimeSpan pause in SectorReader.Pauses)
        {
            try
            {
                change();
                return;
            }
            catch (Exception e) when (OperatingSystem.IsWindows()
                && (SystemCalls.IsLocked(e.HResult) || (isReplacing && e is UnauthorizedAccessException)))
            {
                Thread.Sleep(pause);
            }
        }

        change();
    }
}
