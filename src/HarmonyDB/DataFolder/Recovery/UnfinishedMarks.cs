namespace HarmonyDB.DataFolder;

/// <summary>The files that keep a node from starting on a directory whose restore or recovery has not ended.</summary>
internal static class UnfinishedMarks
{
    /// <summary>The mark of an unfinished restore: without it, such a directory could look like a new one.</summary>
    public const string RestoreName = "restore.pending";

    /// <summary>Where the mark of an unfinished restore is.</summary>
    public static string RestorePath(string directory) => Path.Combine(directory, RestoreName);

    /// <summary>Where the mark of an unfinished <c>harmony recover</c> is.</summary>
    public static string RecoverPath(string directory) => Path.Combine(directory, "recover.pending");
}
