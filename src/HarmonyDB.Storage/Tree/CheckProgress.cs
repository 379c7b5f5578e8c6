namespace HarmonyDB.Storage.Tree;

/// <summary>The progress of a check or a salvage.</summary>
/// <param name="PagesDone">Pages looked at.</param>
/// <param name="PagesTotal">The total number of pages. Not all of them need be visited.</param>
public readonly record struct CheckProgress(long PagesDone, long PagesTotal)
{
    /// <summary>Pages between two reports.</summary>
    internal const int Interval = 1024;
}
