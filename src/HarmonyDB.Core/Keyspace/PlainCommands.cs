using HarmonyDB.Messages;
using static HarmonyDB.Messages.WireFields;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Reads in place a log entry that holds only plain puts and transactions (<see cref="PlainTxn"/>), as most entries
/// do. A <see cref="CommandBatch"/> would allocate half a dozen objects for each key, on every member.
/// </summary>
/// <remarks>
/// It accepts only what the parser would, encoded as protobuf encodes it, and leaves everything else to
/// <see cref="CommandBatchDecoder"/>.
/// </remarks>
internal static class PlainCommands
{
    // Field numbers of commands.proto, each with the length-delimited wire type.
    private const byte Commands = (1 << 3) | Delimited;
    private const byte Put = (1 << 3) | Delimited;
    private const byte Txn = (3 << 3) | Delimited;
    private const byte Session = (8 << 3) | Delimited;
    private const byte Key = (1 << 3) | Delimited;
    private const byte Value = (2 << 3) | Delimited;

    // The same with the varint wire type.
    private const byte SessionId = 1 << 3;
    private const byte Sequence = 2 << 3;
    private const byte AnsweredThrough = 3 << 3;

    // The first byte of its tag. The second is 1.
    private const byte Class = 22 << 3;

    /// <summary>How many plain commands an entry has; 0 if it has anything else, too.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="clusterVersion">The cluster version. Before 6, a transaction's fields need the decoder.</param>
    /// <param name="checksRights">Whether callers' permissions are checked, which needs a transaction decoded.</param>
    public static int Count(
        ReadOnlySpan<byte> entry, int clusterVersion = ClusterVersion.Newest, bool checksRights = false)
    {
        var count = 0;
        for (; !entry.IsEmpty; count++)
        {
            var isPlain = TryTake(ref entry, out var command) && (command.Txn.IsEmpty
                || (new ReplayRules(clusterVersion).AllowsAllPlainTxns
                    && !(checksRights && command.Caller.IsPresent) && PlainTxn.IsPlain(command.Txn)));
            if (!isPlain)
            {
                return 0;
            }
        }

        return count;
    }

    /// <summary>Takes the next command. Only <see cref="Count"/> checks the content of a transaction.</summary>
    /// <param name="entry">What is left of the entry.</param>
    /// <param name="plain">The command, in the entry.</param>
    /// <returns>False if something else comes next. The entry is then left where the read stopped.</returns>
    public static bool TryTake(scoped ref ReadOnlySpan<byte> entry, out PlainCommand plain)
    {
        plain = default;
        SessionSequence session = default;
        if (!TryTakeField(ref entry, Commands, out var command) || !TryTakeOperation(ref command, out plain)
            || (TryTakeField(ref command, Session, out var request) && !TryReadSession(request, out session))
            || !PlainCaller.TryTake(ref command, out var caller))
        {
            return false;
        }

        plain = plain with { Session = session, Caller = caller };

        // A transaction's class matters only to the leader's admission.
        return command.IsEmpty || (!plain.Txn.IsEmpty && command is [Class, 1, > 0 and < 0x80]);
    }

    private static bool TryTakeOperation(scoped ref ReadOnlySpan<byte> command, out PlainCommand plain)
    {
        if (!TryTakeField(ref command, Put, out var put))
        {
            plain = new PlainCommand { Txn = TakeField(ref command, Txn) };
            return !plain.Txn.IsEmpty;
        }

        plain = new PlainCommand { Key = TakeField(ref put, Key), Value = TakeField(ref put, Value) };
        return put.IsEmpty && !plain.Value.IsEmpty && plain.Key.Length is > 0 and <= ClusterVersion.MaxV1KeyBytes;
    }

    /// <summary>Reads a command's session field; false if no node would propose it.</summary>
    public static bool TryReadSession(ReadOnlySpan<byte> fields, out SessionSequence session)
    {
        session = new SessionSequence(
            TakeUnsigned(ref fields, SessionId),
            TakeNumber(ref fields, Sequence),
            TakeNumber(ref fields, AnsweredThrough));
        return fields.IsEmpty && session.IsPossible;
    }
}

/// <summary>A put or a transaction, read in place from a log entry.</summary>
internal readonly ref struct PlainCommand
{
    /// <summary>The encoded transaction; empty for a put.</summary>
    public ReadOnlySpan<byte> Txn { get; init; }

    /// <summary>The key of a put.</summary>
    public ReadOnlySpan<byte> Key { get; init; }

    /// <summary>The value of a put.</summary>
    public ReadOnlySpan<byte> Value { get; init; }

    /// <summary>Its session and sequence; the default for none.</summary>
    public SessionSequence Session { get; init; }

    /// <summary>The network client that sent it, if one did.</summary>
    public PlainCaller Caller { get; init; }
}
