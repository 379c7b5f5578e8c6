namespace HarmonyDB.Replication;

/// <summary>
/// Which of the log's two retention sizes are set to <c>auto</c>. Such a size is only an upper bound, which the host
/// lowers to suit the store and the volume.
/// </summary>
/// <param name="ForAll">Whether the size that every member retains is automatic.</param>
/// <param name="ForFollowers">Whether the size that a leader retains for its followers is automatic.</param>
internal readonly record struct AutoRetention(bool ForAll, bool ForFollowers);
