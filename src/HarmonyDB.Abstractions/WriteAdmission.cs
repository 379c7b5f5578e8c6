namespace HarmonyDB.Client;

/// <summary>The rules for waiting writes that a node and a network client share.</summary>
internal static class WriteAdmission
{
    /// <summary>The size from which a write counts as large.</summary>
    public const int LargeBytes = 32 << 10;

    /// <summary>How long load may hold a write back. The rest of its timeout is left for its commit.</summary>
    /// <remarks>Large writes give up sooner, so that a small one behind them starts in time.</remarks>
    public static TimeSpan MaxWait(TimeSpan timeout, int bytes)
    {
        var rest = TimeSpan.FromSeconds(bytes < LargeBytes ? 1 : 1.5);
        return timeout - (timeout / 2 < rest ? timeout / 2 : rest);
    }
}
