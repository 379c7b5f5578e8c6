using Google.Protobuf;
using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>
/// Snapshot chunks in their wire form. The data is wrapped on the way out and sliced on the way in, not copied.
/// </summary>
internal static class SnapshotCodec
{
    /// <summary>Encodes a chunk.</summary>
    public static SnapshotChunkMessage ToWire(SnapshotChunk chunk) => new()
    {
        ClusterId = chunk.ClusterId,
        From = chunk.From.Value,
        To = chunk.To.Value,
        Term = chunk.Term.Value,
        TransferId = chunk.TransferId,
        Snapshot = new SnapshotNameMessage
        {
            Index = chunk.Snapshot.Index.Value,
            Term = chunk.Snapshot.Term.Value,
            Configuration = UnsafeByteOperations.UnsafeWrap(chunk.Snapshot.Configuration.Payload),
            ConfigurationIndex = chunk.Snapshot.ConfigurationIndex.Value,
        },
        Offset = (ulong)chunk.Offset,
        Data = UnsafeByteOperations.UnsafeWrap(chunk.Data),
        Checksum = chunk.Checksum,
        IsLast = chunk.IsLast,
        TotalBytes = (ulong)chunk.TotalBytes,
    };

    /// <summary>Decodes a chunk.</summary>
    /// <exception cref="MalformedMessageException">
    /// It names no snapshot, has an invalid configuration, or has an impossible offset.
    /// </exception>
    public static SnapshotChunk FromWire(SnapshotChunkMessage wire) => new(
        wire.ClusterId,
        new MemberId(wire.From),
        new MemberId(wire.To),
        new Term(wire.Term),
        wire.TransferId,
        FromWire(wire.Snapshot ?? throw new MalformedMessageException("A snapshot chunk does not name its snapshot.")),
        Length(wire.Offset),
        wire.Data.Memory,
        wire.Checksum,
        wire.IsLast)
    {
        TotalBytes = Length(wire.TotalBytes),
    };

    /// <summary>Encodes a response.</summary>
    public static SnapshotAnswerMessage ToWire(SnapshotAck response) => new()
    {
        ClusterId = response.ClusterId,
        From = response.From.Value,
        To = response.To.Value,
        TransferId = response.TransferId,
        ReceivedBytes = (ulong)response.ReceivedBytes,
        Status = (SnapshotAnswerMessage.Types.Status)response.Status,
        WindowBytes = response.WindowBytes,
        IsGap = response.IsGap,
        IsVerifying = response.IsVerifying,
        RepairFrom = response.RepairFrom.Value,
    };

    /// <summary>Decodes a response.</summary>
    /// <exception cref="MalformedMessageException">Its status is unknown to this version.</exception>
    public static SnapshotAck FromWire(SnapshotAnswerMessage wire) => Enum.IsDefined(wire.Status)
        ? new SnapshotAck(
            wire.ClusterId, new MemberId(wire.From), new MemberId(wire.To), wire.TransferId,
            Length(wire.ReceivedBytes), (SnapshotStatus)wire.Status)
        {
            WindowBytes = wire.WindowBytes,
            IsGap = wire.IsGap,
            IsVerifying = wire.IsVerifying,
            RepairFrom = new LogIndex(wire.RepairFrom),
        }
        : throw new MalformedMessageException($"The response to a snapshot has status {wire.Status}, which this "
            + "version does not know.");

    /// <summary>The wire form of a receiver's progress, if there is any.</summary>
    public static SnapshotProgressMessage? ToWire(Client.SnapshotProgress? progress) => progress is null ? null : new()
    {
        Sender = progress.SenderId,
        Index = progress.Index,
        ReceivedBytes = progress.ReceivedBytes,
        TotalBytes = progress.TotalBytes,
    };

    /// <summary>The progress of a wire form, if there is any.</summary>
    public static Client.SnapshotProgress? FromWire(SnapshotProgressMessage? wire) =>
        wire is null ? null : new(wire.Sender, wire.Index, wire.ReceivedBytes, wire.TotalBytes);

    private static SnapshotMetadata FromWire(SnapshotNameMessage wire) => new(
        new LogIndex(wire.Index),
        new Term(wire.Term),
        Raft.Configuration.Decode(new ClusterConfigurationCodec(), wire.Configuration.Memory),
        new LogIndex(wire.ConfigurationIndex));

    private static long Length(ulong bytes) => bytes <= long.MaxValue / 2
        ? (long)bytes
        : throw new MalformedMessageException($"A snapshot cannot have {bytes} bytes.");
}
