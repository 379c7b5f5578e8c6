using System.Globalization;

namespace HarmonyDB.Collections;

/// <summary>Creates ids that rise within a process, so that its items with equal due times keep their order.</summary>
internal static class ItemIds
{
    private static readonly long Process = Random.Shared.NextInt64();
    private static long _last = DateTime.UtcNow.Ticks;

    public static string Next() =>
        string.Create(CultureInfo.InvariantCulture, $"{Interlocked.Increment(ref _last):x16}{Process:x16}");
}
