using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The rules for a session request. They are checked when it is proposed and again when it is applied.
/// </summary>
internal static class SessionRules
{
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
