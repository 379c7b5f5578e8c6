namespace HarmonyDB.Housekeeping;

/// <summary>The size of a store and the space around it, in bytes.</summary>
/// <param name="FileBytes">The length of its file.</param>
/// <param name="UsedBytes">The pages of its newest state.</param>
/// <param name="DiskFreeBytes">What its disk has left, without the reserve.</param>
internal readonly record struct StoreSpace(long FileBytes, long UsedBytes, long DiskFreeBytes)
{
    /// <summary>The size that the file can reach on its disk.</summary>
    public long CapacityBytes => FileBytes + DiskFreeBytes;
}
