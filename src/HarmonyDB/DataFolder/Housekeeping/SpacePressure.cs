namespace HarmonyDB.Housekeeping;

/// <summary>How close a member's store is to its limits.</summary>
/// <param name="Store">Its size.</param>
/// <param name="QuotaBytes">The quota of its file; 0 for none.</param>
/// <param name="IsDiskFull">Whether the member's disk is full.</param>
internal readonly record struct SpacePressure(StoreSpace Store, long QuotaBytes, bool IsDiskFull)
{
    // A smaller store is not what fills a disk, so giving up its history would not help.
    private const long DiskLimitMinimumBytes = 16 << 20;

    /// <summary>The size that the store may reach, by its quota and its disk.</summary>
    public long LimitBytes => Math.Min(QuotaBytes > 0 ? QuotaBytes : long.MaxValue, DiskLimitBytes);

    /// <summary>Whether the file is larger than its quota.</summary>
    public bool IsOverQuota => QuotaBytes > 0 && Store.FileBytes > QuotaBytes;

    /// <summary>Whether the member takes no new data.</summary>
    public bool IsFull => IsOverQuota || IsDiskFull;

    // What is free on a full disk is the released reserve.
    private long DiskLimitBytes => Math.Max(DiskLimitMinimumBytes, IsDiskFull ? Store.FileBytes : Store.CapacityBytes);
}
