namespace HarmonyDB.Replication;

/// <summary>Which sizes of the log's retention are set to <c>auto</c>, and so are only upper bounds.</summary>
/// <param name="ForAll">The size that every member retains.</param>
/// <param name="ForFollowers">The size that a leader retains for its followers.</param>
internal readonly record struct AutoRetention(bool ForAll, bool ForFollowers);
