using System.Text;

namespace HarmonyDB.Client;

/// <summary>The keys of HarmonyDB.AspNetCore's cache. Members look for them to decide on compaction.</summary>
internal static class CacheKeys
{
    public const string Root = "/harmony/cache/";

    /// <summary>Reads the first such key.</summary>
    public static RangeRequest First { get; } =
        new(Encoding.UTF8.GetBytes(Root), RangeEnd.OfPrefix(Encoding.UTF8.GetBytes(Root)))
        {
            Limit = 1,
            KeysOnly = true,
            WithoutCount = true,
        };
}
