using Google.Protobuf;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>The <see cref="ArchiveRecord"/> in the system tree. It is outside the state hash.</summary>
internal static class ArchiveRecords
{
    private static ReadOnlySpan<byte> Key => "archive"u8;

    /// <summary>The record; an empty one before the first mark.</summary>
    public static ArchiveRecord Read(ReadTransaction read) =>
        read.TryOpenTree(KeyspaceLayout.SystemTree, out TreeReader system) && system.TryGet(Key, out var stored)
            ? WireParser.ParseStored(ArchiveRecord.Parser, stored)
            : new ArchiveRecord();

    /// <summary>Applies a mark. One that is late or repeated moves nothing back.</summary>
    /// <returns>The new record.</returns>
    public static ArchiveRecord Apply(TreeWriter system, MarkCommand mark, ulong index)
    {
        ArchiveRecord record = system.TryGet(Key, out ReadOnlySpan<byte> stored)
            ? WireParser.ParseStored(ArchiveRecord.Parser, stored)
            : new ArchiveRecord();
        ulong timeline = record.Progress?.TimelineId ?? 0;
        if (mark.Point is { } point && point.Index >= (record.Point?.Index ?? 0))
        {
            record.Point = point;
        }

        if (mark.Progress is { } next
            && (next.TimelineId == timeline ? next.Chunk > record.Progress?.Chunk : next.ParentId == timeline))
        {
            record.Progress = next;
        }

        if (mark.LostIndex > record.LostIndex)
        {
            record.LostIndex = mark.LostIndex;
            record.BasedTimelineId = 0;
        }
        else if (mark.BasedTimelineId == timeline && mark.BaseIndex >= record.LostIndex)
        {
            record.BasedTimelineId = timeline;
        }

        record.AuditedIndex = Math.Max(record.AuditedIndex, mark.AuditedIndex);
        record.NamedIndex = mark.Name.Length > 0 ? index : record.NamedIndex;
        record.FlushIndex = mark.Flush ? index : record.FlushIndex;
        system.Put(Key, record.ToByteArray());
        return record;
    }
}
