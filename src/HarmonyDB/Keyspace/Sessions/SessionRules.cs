using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>What a command that is a session's request must keep to: looked at by who proposes it and again by who applies it.</summary>
internal static class SessionRules
{
    /// <summary>What is wrong with the request; null when nothing is.</summary>
    /// <param name="request">Which request of which session.</param>
    /// <param name="operation">What it is to do.</param>
    public static string? Problem(SessionRequest request, Command.OperationOneofCase operation) =>
        operation is Command.OperationOneofCase.SessionRegister or Command.OperationOneofCase.SessionExpire or Command.OperationOneofCase.LeaseCheckpoint
            or Command.OperationOneofCase.HashCheck or Command.OperationOneofCase.HashReport
            ? $"{operation} that belongs to a session"
            : !SessionSequence.Of(request).IsPossible
                ? $"that is request {request.Sequence} of session {request.Id:x}, which has acknowledged all results "
                    + $"through {request.AnsweredThrough}"
                : null;
}
