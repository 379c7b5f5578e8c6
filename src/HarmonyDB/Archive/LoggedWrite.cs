using System.Text.Json;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using StreamAction = HarmonyDB.Messages.StreamCommand.ActionOneofCase;

namespace HarmonyDB.Archive;

/// <summary>A request in the log, without its values. The log does not say whether it succeeded.</summary>
/// <param name="Kind">Such as <c>put</c> or <c>purge</c>.</param>
/// <param name="Detail">The sequence numbers, lease, revision, user or role.</param>
internal sealed record LoggedWrite(string Kind, string Detail = "")
{
    public int Timeline { get; init; }

    public ulong Index { get; init; }

    /// <summary>The last restore point's time that excludes it; null if none is restorable.</summary>
    public DateTimeOffset? Before { get; init; }

    /// <summary>For a transaction, those of both branches.</summary>
    public IReadOnlyList<LoggedKey> Keys { get; init; } = [];

    public string Journal { get; init; } = "";

    public string Stream { get; init; } = "";

    /// <summary>The writes of a chunk, in order.</summary>
    public static IEnumerable<LoggedWrite> AllIn(int timeline, ChunkObject chunk) =>
        from entry in chunk.Entries.Index()
        where entry.Item.Kind == (uint)EntryKind.Command
        let index = chunk.FirstIndex + (ulong)entry.Index
        from write in CommandBatchDecoder.Decode(index, entry.Item.Payload.Memory).Commands.Select(Of)
        where write is not null
        select write with { Timeline = timeline, Index = index };

    /// <summary>Describes a command; null for reads and housekeeping.</summary>
    public static LoggedWrite? Of(Command command) => command switch
    {
        { Put: { } put } => new("put") { Keys = [KeyOf(put)] },
        { DeleteRange: { } delete } => new("del") { Keys = [KeyOf(delete)] },
        { Txn: { } txn } when KeysOf(txn).Distinct().ToArray() is [_, ..] keys => new("txn") { Keys = keys },
        { Compact: { SweepOnly: false } compact } => new("compact", $"{compact.Revision}"),
        { LeaseGrant: { } grant } => new("lease-grant", $"{grant.Id:x}"),
        { LeaseRevoke: { } revoke } => new("lease-revoke", $"{revoke.Id:x}"),
        { Mark: { Name: not "" } mark } => new("mark", mark.Name),
        { Auth: { Action: not AuthCommand.Types.Action.Login } auth } =>
            new($"auth-{NameOf(auth.Action)}", $"{auth.User} {auth.Role}".Trim()),
        { Stream.Repair.IsDryRun: true } => null,
        { Stream: { ActionCase: not (StreamAction.Stage or StreamAction.Abandon or StreamAction.Sweep) } stream } =>
            new(NameOf(stream.ActionCase), NumbersOf(stream))
            {
                Journal = stream.Journal.ToStringUtf8(),
                Stream = stream.Stream.ToStringUtf8(),
            },
        _ => null,
    };

    private static string NameOf(Enum action) => JsonNamingPolicy.KebabCaseLower.ConvertName(action.ToString());

    private static string NumbersOf(StreamCommand stream) => stream.ActionCase switch
    {
        StreamAction.Append => $"{stream.Append.First}..{stream.Append.Last}",
        StreamAction.DeleteThrough => $"{stream.DeleteThrough}",
        StreamAction.SaveSnapshot => $"{stream.SaveSnapshot.Sequence}",
        StreamAction.Repair => NameOf((RepairKind)stream.Repair.Kind),
        _ => "",
    };

    private static LoggedKey KeyOf(PutCommand put) => new("put", put.Key, ByteString.Empty);

    private static LoggedKey KeyOf(DeleteRangeCommand delete) => new("del", delete.Key, delete.RangeEnd);

    private static IEnumerable<LoggedKey> KeysOf(TxnCommand txn) =>
        txn.Success.Concat(txn.Failure).SelectMany(operation => operation switch
        {
            { Put: { } put } => [KeyOf(put)],
            { DeleteRange: { } delete } => [KeyOf(delete)],
            { Txn: { } inner } => KeysOf(inner),
            _ => [],
        });
}

/// <summary>A <c>put</c> or <c>del</c> of a key, or of a range with an end as in etcd.</summary>
internal sealed record LoggedKey(string Kind, ByteString Key, ByteString End)
{
    /// <summary>Whether it includes a key with the prefix.</summary>
    public bool Touches(ReadOnlySpan<byte> prefix) => Key.Span.StartsWith(prefix)
        || (Key.Span.SequenceCompareTo(prefix) < 0 && (End.Span is [0] || End.Span.SequenceCompareTo(prefix) > 0));
}
