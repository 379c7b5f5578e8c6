namespace HarmonyDB.Storage.Log;

/// <summary>A position in the log. It covers everything before it, in this and all earlier segments.</summary>
internal readonly record struct LogPosition(ulong Segment, long Offset);
