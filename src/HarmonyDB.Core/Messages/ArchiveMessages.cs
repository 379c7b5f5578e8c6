using Google.Protobuf;
using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

internal sealed partial class RestorePoint
{
    /// <summary><see cref="Time"/>, in UTC.</summary>
    public DateTimeOffset At => DateTimeOffset.FromUnixTimeMilliseconds(Math.Abs(Time));

    /// <summary>Of a point in the log: whether the leader vouches for its time.</summary>
    public bool IsDated => Time > 0;
}

internal sealed partial class ChunkObject
{
    private static readonly MessageParser<MarkBatch> MarkParser = MarkBatch.Parser.WithDiscardUnknownFields(true);

    /// <summary>The index of the last entry.</summary>
    public ulong LastIndex => FirstIndex + (ulong)Entries.Count - 1;

    /// <summary>An entry as a chunk holds it. It shares the payload.</summary>
    public static Types.Entry ToStored(Entry entry) => new()
    {
        Term = entry.Term.Value,
        Kind = (uint)entry.Kind,
        Payload = UnsafeByteOperations.UnsafeWrap(entry.Payload),
    };

    public Types.Entry EntryAt(ulong index) => Entries[(int)(index - FirstIndex)];

    /// <summary>The archive's commands among the entries.</summary>
    public IEnumerable<(ulong Index, MarkCommand Mark)> Marks() =>
        from entry in Entries.Index()
        where entry.Item.Kind == (uint)EntryKind.Command
        from command in MarkParser.ParseFrom(entry.Item.Payload.Span).Commands
        where command.Mark is not null
        select (FirstIndex + (ulong)entry.Index, command.Mark);
}

internal sealed partial class ArchiveRecord
{
    /// <summary>Whether the recorded timeline has a base, and so can be restored.</summary>
    public bool HasBase => BasedTimelineId == Progress?.TimelineId;
}

internal sealed partial class TimelineRecord
{
    /// <summary>Whether its cluster may write to it.</summary>
    public bool IsLive => State is Types.State.Current or Types.State.Forked;
}

internal sealed partial class TimelineSource
{
    /// <summary>The index before the new timeline's log. Founding a cluster takes one.</summary>
    public ulong StartIndex => Founding is null ? Index : Index + 1;
}
