namespace HarmonyDB.Storage.Tree;

/// <summary>A compaction's progress.</summary>
/// <param name="MovedPages">Pages moved, by this step or by the whole run.</param>
/// <param name="PageCount">Pages in use or free, meta pages included.</param>
/// <param name="FileBytes">Length of the file in bytes.</param>
/// <param name="IsFinished">Whether deleted data is erased, and another step would not make the file shorter.</param>
public readonly record struct CompactionProgress(long MovedPages, long PageCount, long FileBytes, bool IsFinished)
{
    /// <summary>
    /// Whether the next step continues with a pass over the store. If not, and none moves anything, the store settles,
    /// or readers keep the end of the file.
    /// </summary>
    public bool IsInPass { get; init; }
}
