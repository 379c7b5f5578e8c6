using HarmonyDB.Client;
using static HarmonyDB.Messages.WireFields;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Reads in place a log entry that holds only appends of sessions, as a busy journal's entries do. It accepts only
/// what <see cref="CommandBatchDecoder"/> would from cluster version 3 on, and leaves everything else to that.
/// </summary>
internal static class AppendFastPath
{
    // Field numbers of commands.proto and streams.proto, each with the length-delimited wire type.
    private const byte Commands = (1 << 3) | Delimited;
    private const byte Session = (8 << 3) | Delimited;
    private const byte StreamCommand = (14 << 3) | Delimited;
    private const byte Journal = (1 << 3) | Delimited;
    private const byte Stream = (2 << 3) | Delimited;
    private const byte Append = (3 << 3) | Delimited;
    private const byte Data = (13 << 3) | Delimited;
    private const byte Expected = (15 << 3) | Delimited;

    // The same with the varint wire type.
    private const byte First = 1 << 3;
    private const byte Last = 2 << 3;
    private const byte Highest = 1 << 3;
    private const byte Position = 2 << 3;

    /// <summary>How many appends an entry has; 0 if it has anything else, too.</summary>
    public static int Count(ReadOnlySpan<byte> entry)
    {
        int count = 0;
        for (; !entry.IsEmpty; count++)
        {
            if (!TryTake(ref entry, out _))
            {
                return 0;
            }
        }

        return count;
    }

    /// <summary>Takes the next append from what is left of an entry. False if something else comes next.</summary>
    public static bool TryTake(scoped ref ReadOnlySpan<byte> entry, out PlainAppend append)
    {
        append = default;
        if (!TryTakeField(ref entry, Commands, out var command)
            || !TryTakeField(ref command, Session, out var request)
            || !PlainCommands.TryReadSession(request, out var session)
            || !TryTakeField(ref command, StreamCommand, out var fields)
            || !PlainCaller.TryTake(ref command, out var caller) || !command.IsEmpty)
        {
            return false;
        }

        // The default journal has no name.
        var journal = TakeField(ref fields, Journal);
        StreamVersion? expected = null;
        if (!TryTakeField(ref fields, Stream, out var stream) || !TryTakeField(ref fields, Append, out var range)
            || !TryTakeField(ref fields, Data, out var events)
            || (TryTakeField(ref fields, Expected, out var version) && (expected = ReadVersion(version)) is null))
        {
            return false;
        }

        append = new PlainAppend
        {
            Session = session,
            Caller = caller,
            Journal = journal,
            Stream = stream,
            First = (long)TakeNumber(ref range, First),
            Last = (long)TakeNumber(ref range, Last),
            Events = events,
            Expected = expected,
        };
        return fields.IsEmpty && range.IsEmpty && append.First >= 1 && append.Last >= append.First
            && events.Length <= StreamLayout.MaxAppendBytes
            && StreamLayout.Problem(journal.Length, stream.Length, needsName: true) is null;
    }

    // The position is an optional field, so 0 is encoded too.
    private static StreamVersion? ReadVersion(ReadOnlySpan<byte> fields)
    {
        long highest = (long)TakeNumber(ref fields, Highest);
        if (fields is [] or [Position, 0])
        {
            return new StreamVersion(highest, fields.IsEmpty ? null : 0);
        }

        long position = (long)TakeNumber(ref fields, Position);
        return fields.IsEmpty ? new StreamVersion(highest, position) : null;
    }
}

/// <summary>An append whose events are at hand, with the fields of its command.</summary>
internal readonly ref struct PlainAppend
{
    public SessionSequence Session { get; init; }

    public PlainCaller Caller { get; init; }

    public ReadOnlySpan<byte> Journal { get; init; }

    public ReadOnlySpan<byte> Stream { get; init; }

    public long First { get; init; }

    public long Last { get; init; }

    /// <summary>A run of <see cref="EventCodec"/>, not validated yet.</summary>
    public ReadOnlySpan<byte> Events { get; init; }

    public StreamVersion? Expected { get; init; }
}
