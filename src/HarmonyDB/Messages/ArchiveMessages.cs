namespace HarmonyDB.Messages;

internal sealed partial class RestorePoint
{
    /// <summary><see cref="Time"/>, in UTC.</summary>
    public DateTimeOffset At => DateTimeOffset.FromUnixTimeMilliseconds(Time);
}

internal sealed partial class ChunkObject
{
    /// <summary>The index of the last entry.</summary>
    public ulong LastIndex => FirstIndex + (ulong)Entries.Count - 1;
}

internal sealed partial class ArchiveRecord
{
    /// <summary>Whether the recorded timeline has a base, and so can be restored.</summary>
    public bool HasBase => BasedTimelineId == Progress?.TimelineId;
}
