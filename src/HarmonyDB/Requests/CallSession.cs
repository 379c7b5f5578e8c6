using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// The session and sequence that a network client has named for the call that this code runs for. It flows with the
/// execution context, and takes the place of the node's session for the call's command.
/// </summary>
/// <param name="clusterId">The cluster that opened the session. A restored one has it too, but not its results.</param>
/// <param name="request">The session and the sequence.</param>
internal sealed class CallSession(ulong clusterId, SessionRequest request)
{
    private static readonly AsyncLocal<CallSession?> Current = new();

    public ulong ClusterId => clusterId;

    public SessionRequest Request => request;

    /// <summary>Whether the command was rejected because the cluster does not have the session or its result.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The session of a caller's command; null for none. An upload's parts may be applied twice.</summary>
    public static CallSession? Of(Command command) => command.Stream is { HasStage: true } ? null : Current.Value;

    /// <summary>Makes it the session for the rest of the calling async method.</summary>
    public void Begin() => Current.Value = this;

    /// <summary>Throws unless a result can be that of the command.</summary>
    public void Check(Command command, CommandResult result)
    {
        HasEnded = result.Refusal == CommandRefusal.SessionExpired;
        bool isOfAnother = result.Refusal == CommandRefusal.NotRefused
            && (command.Txn is null, command.Stream is null) != (result.Txn is null, result.Stream is null);
        if (HasEnded || isOfAnother)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.Malformed,
                HasEnded ? "The session has ended." : "Another write had this sequence. Give each its own.");
        }
    }
}
