using System.Globalization;
using System.Text;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;

namespace HarmonyDB.DataFolder;

/// <summary>The file <c>store.finding</c>: the number of a damaged page and its fault, for the next start.</summary>
internal static class FindingMark
{
    /// <summary>Reads it. One that cannot be read counts as none, since the scrub finds the page again.</summary>
    public static DamagedPage? Read(Disk disk, string directory) =>
        Encoding.ASCII.GetString(SmallFile.TryRead(disk, PathIn(directory))).Split(' ') is [var number, var name]
        && ulong.TryParse(number, CultureInfo.InvariantCulture, out ulong page)
        && Enum.TryParse(name, out PageFault fault)
            ? new DamagedPage(page, fault)
            : null;

    public static void Write(Disk disk, string directory, DamagedPage damage) =>
        SmallFile.Replace(disk, PathIn(directory), Encoding.ASCII.GetBytes($"{damage.Page} {damage.Fault}"));

    public static void Clear(Disk disk, string directory)
    {
        if (disk.FileExists(PathIn(directory)))
        {
            disk.Delete(PathIn(directory));
            disk.FlushDirectory(directory);
        }
    }

    private static string PathIn(string directory) => Path.Combine(directory, "store.finding");
}
