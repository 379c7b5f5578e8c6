using System.Globalization;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>The file <c>store.hdb.scrub</c>: one line with these values, the last two in hexadecimal.</summary>
/// <remarks>It is not flushed, and its errors are ignored. Losing it only repeats a part of a scrub.</remarks>
/// <param name="FinishedAt">When the last pass ended, in Unix seconds.</param>
/// <param name="Tree">Where the current pass continues; empty between passes.</param>
/// <param name="Key">The key in that tree.</param>
internal sealed record ScrubProgress(long FinishedAt, ReadOnlyMemory<byte> Tree, ReadOnlyMemory<byte> Key)
{
    /// <summary>Reads it. A store that was never scrubbed counts from when its member was created.</summary>
    public static ScrubProgress Read(string directory)
    {
        try
        {
            if (File.Exists(PathIn(directory))
                && File.ReadAllText(PathIn(directory)).Trim().Split(':') is [var time, var tree, var key]
                && long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out long finishedAt))
            {
                return new ScrubProgress(finishedAt, Convert.FromHexString(tree), Convert.FromHexString(key));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            // As if there were no file.
        }

        DateTimeOffset created = File.GetLastWriteTimeUtc(Path.Combine(directory, IdentityFile.FileName));
        return new ScrubProgress(Math.Max(0, created.ToUnixTimeSeconds()), default, default);
    }

    public void Write(string directory)
    {
        try
        {
            // This creates it with mode 0600: it names a key.
            new SystemDisk().Open(PathIn(directory), DiskFileMode.OpenOrCreate).Dispose();
            File.WriteAllText(
                PathIn(directory), $"{FinishedAt}:{Convert.ToHexString(Tree.Span)}:{Convert.ToHexString(Key.Span)}\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The log and the store report a full or failed disk.
        }
    }

    private static string PathIn(string directory) => NodeFiles.StorePath(directory) + ".scrub";
}
