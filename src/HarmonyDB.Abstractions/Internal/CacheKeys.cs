namespace HarmonyDB.Client;

/// <summary>The keys of HarmonyDB.AspNetCore's cache. Members look for them to decide on compaction.</summary>
internal static class CacheKeys
{
    public const string Root = "/harmony/cache/";
}
