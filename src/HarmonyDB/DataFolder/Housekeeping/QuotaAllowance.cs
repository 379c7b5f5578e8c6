namespace HarmonyDB.Housekeeping;

/// <summary>How far the work of queues and jobs may grow a store during one NOSPACE alarm. Pure.</summary>
/// <param name="quotaBytes">The store's quota.</param>
/// <param name="usedBytes">Its size when that work began, which a burst may have taken far above the quota.</param>
internal sealed class QuotaAllowance(long quotaBytes, long usedBytes)
{
    /// <summary>What only jobs may use beyond the limit, so that a job can still clean up.</summary>
    public const long JobBytes = 1 << 20;

    private const long MinBytes = 8 << 20;
    private const int QuotaDivisor = 16;

    /// <summary>The size up to which the work is admitted.</summary>
    public long LimitBytes { get; } = Math.Max(quotaBytes, usedBytes) + Math.Max(MinBytes, quotaBytes / QuotaDivisor);

    /// <summary>Whether any work was refused.</summary>
    public bool WasUsedUp { get; set; }
}
