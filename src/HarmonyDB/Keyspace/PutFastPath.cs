using System.Text.Unicode;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Reads in place a log entry that holds only plain puts, with or without a session, as most entries do. A
/// <see cref="CommandBatch"/> would allocate half a dozen objects for each put, on every member.
/// </summary>
/// <remarks>
/// It accepts only what the parser would, encoded as protobuf encodes it, and leaves everything else to
/// <see cref="CommandBatchDecoder"/>.
/// </remarks>
internal static class PutFastPath
{
    // Field numbers of commands.proto, each with the length-delimited wire type.
    private const byte Commands = (1 << 3) | 2;
    private const byte Put = (1 << 3) | 2;
    private const byte Session = (8 << 3) | 2;
    private const byte Caller = (15 << 3) | 2;
    private const byte User = (1 << 3) | 2;
    private const byte Key = (1 << 3) | 2;
    private const byte Value = (2 << 3) | 2;

    // The same with the varint wire type.
    private const byte SessionId = 1 << 3;
    private const byte Sequence = 2 << 3;
    private const byte AnsweredThrough = 3 << 3;
    private const byte AuthRevision = 2 << 3;

    // 63 bits, which cannot overflow.
    private const int NumberBytesMax = 9;

    /// <summary>How many puts an entry has; 0 if it has anything else, too.</summary>
    public static int Count(ReadOnlySpan<byte> entry)
    {
        var count = 0;
        for (; !entry.IsEmpty; count++)
        {
            if (!TryTake(ref entry, out _))
            {
                return 0;
            }
        }

        return count;
    }

    /// <summary>Takes the next put.</summary>
    /// <param name="entry">What is left of the entry.</param>
    /// <param name="put">The put, in the entry.</param>
    /// <returns>False if something else comes next. The entry is then left where the read stopped.</returns>
    public static bool TryTake(scoped ref ReadOnlySpan<byte> entry, out PlainPut put)
    {
        put = default;
        if (!TryTakeField(ref entry, Commands, out var command) || !TryTakeField(ref command, Put, out var fields)
            || !TryTakeField(ref fields, Key, out var key) || !TryTakeField(ref fields, Value, out var value)
            || !fields.IsEmpty || key.Length > ClusterVersion.MaxV1KeyBytes)
        {
            return false;
        }

        SessionSequence session = default;
        if (TryTakeField(ref command, Session, out var request) && !TryReadSession(request, out session))
        {
            return false;
        }

        put = new PlainPut(key, value, session) { HasCaller = !command.IsEmpty };
        if (command is [] or [Caller, 0])
        {
            return true;
        }

        if (!TryTakeField(ref command, Caller, out var caller) || !TryTakeField(ref caller, User, out var user))
        {
            return false;
        }

        put = put with { User = user, AuthRevision = TakeNumber(ref caller, AuthRevision) };
        return command.IsEmpty && caller.IsEmpty && Utf8.IsValid(user);
    }

    internal static bool TryReadSession(ReadOnlySpan<byte> fields, out SessionSequence session)
    {
        session = new SessionSequence(
            TakeNumber(ref fields, SessionId),
            TakeNumber(ref fields, Sequence),
            TakeNumber(ref fields, AnsweredThrough));
        return fields.IsEmpty && session.IsPossible;
    }

    // Returns 0, which is never encoded, if another field comes next or the varint is overlong. Nothing is consumed
    // then.
    internal static ulong TakeNumber(scoped ref ReadOnlySpan<byte> rest, byte tag)
    {
        if (rest.IsEmpty || rest[0] != tag)
        {
            return 0;
        }

        ulong number = 0;
        for (var i = 1; i < rest.Length && i <= NumberBytesMax && rest[i] != 0; i++)
        {
            number |= (ulong)(rest[i] & 0x7F) << (7 * (i - 1));
            if (rest[i] < 0x80)
            {
                rest = rest[(i + 1)..];
                return number;
            }
        }

        return 0;
    }

    // Empty fields are never encoded, so they are not accepted.
    internal static bool TryTakeField(scoped ref ReadOnlySpan<byte> rest, byte tag, out ReadOnlySpan<byte> field)
    {
        field = default;
        var content = rest;
        var length = TakeNumber(ref content, tag);
        if (length == 0 || length > (ulong)content.Length)
        {
            return false;
        }

        field = content[..(int)length];
        rest = content[field.Length..];
        return true;
    }
}

/// <summary>A put, read in place from a log entry.</summary>
/// <param name="key">Not empty.</param>
/// <param name="value">Not empty.</param>
/// <param name="session">Its session and sequence; the default for none.</param>
internal readonly ref struct PlainPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, SessionSequence session)
{
    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; } = key;

    /// <summary>The value.</summary>
    public ReadOnlySpan<byte> Value { get; } = value;

    /// <summary>Its session and sequence; the default for none.</summary>
    public SessionSequence Session { get; } = session;

    /// <summary>Whether a network client sent it, so that its permission is checked.</summary>
    public bool HasCaller { get; init; }

    /// <summary>The caller's name in UTF-8.</summary>
    public ReadOnlySpan<byte> User { get; init; }

    /// <summary>The auth revision of the caller's login.</summary>
    public ulong AuthRevision { get; init; }
}
