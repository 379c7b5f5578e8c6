using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The rules for a session request. They are checked when it is proposed and again when it is applied.
/// </summary>
internal static class SessionRules
{
    /// <summary>Set in the id of a network client's session.</summary>
    public const ulong ClientBit = 1UL << 63;

    /// <summary>Set, with <see cref="ClientBit"/>, in the id of a session that outlasts a login.</summary>
    public const ulong OutlastsLoginBit = 1UL << 62;

    /// <summary>Whether a session belongs to a network client's login, and not to a node.</summary>
    public static bool IsOfClient(ulong id) => (id & ClientBit) != 0;

    /// <summary>Whether a request of this session that was rejected for its login can be sent again.</summary>
    public static bool OutlastsLogin(ulong id) => IsOfClient(id) && (id & OutlastsLoginBit) != 0;

    /// <summary>Whether a command was rejected only because its login is outdated or missing.</summary>
    public static bool IsLoginRefusal(CommandResult result) => result.Refusal == CommandRefusal.AuthRefused
        && (AuthRefusal)result.AuthRefusal is AuthRefusal.OldRevision or AuthRefusal.UserNameEmpty;

    /// <summary>What is wrong with the request; null when nothing is.</summary>
    /// <param name="request">Its session and sequence.</param>
    /// <param name="operation">Its operation.</param>
    public static string? Problem(SessionRequest request, Command.OperationOneofCase operation) =>
        operation is Command.OperationOneofCase.SessionRegister or Command.OperationOneofCase.SessionExpire
            or Command.OperationOneofCase.LeaseCheckpoint or Command.OperationOneofCase.Mark
            or Command.OperationOneofCase.HashCheck or Command.OperationOneofCase.HashReport
            ? $"{operation} that belongs to a session"
            : !SessionSequence.Of(request).IsPossible
                ? $"that is request {request.Sequence} of session {request.Id:x}, which has acknowledged all results "
                    + $"through {request.AnsweredThrough}"
                : null;
}
