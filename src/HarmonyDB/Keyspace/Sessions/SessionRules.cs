using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The rules for a session request. They are checked when it is proposed and again when it is applied.
/// </summary>
internal static class SessionRules
{
    /// <summary>Set in the id of a network client's session.</summary>
    public const ulong ClientBit = 1UL << 63;

    /// <summary>Whether a session belongs to a network client's login, and not to a node.</summary>
    public static bool IsOfClient(ulong id) => (id & ClientBit) != 0;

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
