using System.Globalization;
using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>The names of an archive's objects. archive.proto has their content.</summary>
internal static class ObjectNames
{
    public const string Catalogs = "catalog/";

    /// <summary>Probes, pings and unfinished files.</summary>
    public const string Scratch = "scratch/";

    public static string Catalog(ulong number) => $"{Catalogs}{number:d6}";

    public static string Chunks(int timeline) => $"{timeline}/log/";

    public static string Chunk(int timeline, ulong number) => $"{Chunks(timeline)}{number:d12}";

    public static string Bases(int timeline) => $"{timeline}/base/";

    public static string Base(int timeline, BaseObject manifest) => Bases(timeline) + Attempt(manifest);

    public static string Parts(int timeline) => $"{timeline}/part/";

    public static string Part(int timeline, BaseObject manifest, ulong number) =>
        $"{Parts(timeline)}{Attempt(manifest)}-{number:d6}";

    public static string Marks(int timeline) => $"{timeline}/mark/";

    public static string Mark(int timeline, MarkObject mark) => $"{Marks(timeline)}{mark.Index:d15}-{mark.Id:x16}";

    public static string Expiries(int timeline) => $"{timeline}/expired/";

    /// <summary>Asks the cluster that uploaded this point last for another upload.</summary>
    public static string Ping(int timeline, RestorePoint? last) => $"{Scratch}ping-{timeline}-{last?.Index ?? 0}";

    /// <summary>Whether it names a chunk or a part, which can have megabytes.</summary>
    public static bool IsLarge(string name) => name.Split('/') is [_, "log" or "part", _];

    public static string Attempt(BaseObject manifest) => $"{manifest.Index:d15}-{manifest.Attempt:x16}";

    /// <summary>Whether a name can be one of ours, and is not a file manager's or a folder's placeholder.</summary>
    public static bool IsValid(string name) =>
        name is [.., not '/'] && name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '-' or '/');

    /// <summary>The number that the last segment of a name begins with; 0 if there is none.</summary>
    public static ulong NumberOf(string name) =>
        ulong.TryParse(name[(name.LastIndexOf('/') + 1)..].Split('-')[0], CultureInfo.InvariantCulture, out ulong n)
            ? n
            : 0;
}
