using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>A command that waits for its result.</summary>
/// <param name="command">The command.</param>
/// <param name="commandBytes">Its size, without a session.</param>
/// <param name="requester">The receiver of the result; null for the registration of this node's own session.</param>
/// <param name="timeout">How long it may take.</param>
internal sealed class PendingCommand(Command command, int commandBytes, object? requester, TimeSpan timeout)
    : PermitRequest(timeout)
{
    // What a session's id, a sequence and the protobuf around them add at most.
    private const int SessionBytesMaximum = 40;

    public Command Command => command;

    public object? Requester => requester;

    /// <summary>Whether it registers this node's session: no client has asked for it.</summary>
    [MemberNotNullWhen(false, nameof(Requester))]
    public bool IsRegistration => Requester is null;

    /// <summary>The command's size in a batch.</summary>
    public int Bytes => commandBytes + (UsesSession ? SessionBytesMaximum : 0);

    /// <summary>Whether it is a session request, which is retried until its deadline and applied once.</summary>
    public bool UsesSession { get; init; }

    /// <summary>
    /// Whether it belongs to a network client's session. It must never move to another session, since the client may
    /// have sent it through another node too.
    /// </summary>
    public bool HasCallersSession => !UsesSession && Command.Session is not null;

    /// <inheritdoc/>
    public override long Weight => Bytes + Budgets.CommandWeight;

    /// <inheritdoc/>
    public override bool HasStarted => SendCount > 0;

    /// <inheritdoc/>
    public override bool IsWithdrawn => IsDone || base.IsWithdrawn;

    /// <summary>Its activity, if that is recorded.</summary>
    public Activity? Activity { get; init; }

    /// <summary>How often it was sent to a leader that may have accepted it.</summary>
    public int SendCount { get; set; }

    /// <summary>
    /// Whether it gets a batch of its own, because a leader rejected its batch for an invalid command, which may be
    /// this one.
    /// </summary>
    public bool NeedsOwnBatch { get; set; }

    /// <summary>
    /// The result of its last attempt, if that was rejected because of its login. The command then waits for a new
    /// login.
    /// </summary>
    public CommandResult? LoginRefusal { get; set; }

    /// <summary>Whether it is complete. It may be in flight more than once, and the first response counts.</summary>
    public bool IsDone { get; set; }

    /// <summary>
    /// Whether it may be resent although it may have been applied. A duplicate registration only creates an unused
    /// session, which expires.
    /// </summary>
    public bool IsSafeToRepeat => Command.Session is not null || IsRegistration;
}
