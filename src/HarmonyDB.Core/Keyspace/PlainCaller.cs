using System.Text.Unicode;
using static HarmonyDB.Messages.WireFields;

namespace HarmonyDB.Keyspace;

/// <summary>A command's caller, read in place from a log entry.</summary>
internal readonly ref struct PlainCaller
{
    // Field numbers of commands.proto and auth.proto, each with its wire type.
    private const byte CallerTag = (15 << 3) | Delimited;
    private const byte UserTag = (1 << 3) | Delimited;
    private const byte RevisionTag = 2 << 3;

    /// <summary>Whether a network client sent the command, so that its permission is checked.</summary>
    public bool IsPresent { get; private init; }

    /// <summary>The caller's name in UTF-8.</summary>
    public ReadOnlySpan<byte> User { get; private init; }

    /// <summary>The auth revision of the caller's login.</summary>
    public ulong Revision { get; private init; }

    /// <summary>Takes the caller's field if it comes next in a command. False if it needs the decoder.</summary>
    public static bool TryTake(scoped ref ReadOnlySpan<byte> command, out PlainCaller caller)
    {
        caller = new PlainCaller { IsPresent = command is [CallerTag, ..] };
        if (command is [CallerTag, 0, ..])
        {
            command = command[2..];
            return true;
        }

        if (!TryTakeField(ref command, CallerTag, out var fields))
        {
            return !caller.IsPresent;
        }

        caller = caller with { User = TakeField(ref fields, UserTag), Revision = TakeNumber(ref fields, RevisionTag) };
        return fields.IsEmpty && !caller.User.IsEmpty && Utf8.IsValid(caller.User);
    }
}
