using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Requests;

/// <summary>A request to <c>ClientActor</c>.</summary>
/// <param name="Timeout">How long it may take from its arrival.</param>
/// <param name="Bytes">The size of its command; 0 for a read.</param>
internal abstract record ClientRequest(TimeSpan Timeout, int Bytes) : ILocalMessage
{
    /// <inheritdoc cref="PermitRequest.Patience"/>
    public virtual TimeSpan Patience => default;

    /// <summary>What it takes of its <see cref="MemoryBudget"/>.</summary>
    public virtual long MemoryBytes => Bytes;
}

/// <summary>Commit and apply a command. The response is a <see cref="CommandResponse"/>.</summary>
internal sealed record SubmitCommand(Command Command, TimeSpan Timeout)
    : ClientRequest(Timeout, Command.CalculateSize())
{
    /// <inheritdoc cref="RequestOptions.UsesSession"/>
    public bool UsesSession { get; init; }

    /// <summary>The only cluster that may get it, if it has a <see cref="CallSession"/>.</summary>
    public ulong? ClusterId { get; init; }

    /// <summary>
    /// Whether a network client sent it. Concurrent calls of network clients need not keep their order.
    /// </summary>
    public bool IsFromNetwork { get; init; }

    /// <summary>How long that client still waits, if it has said so.</summary>
    public TimeSpan? ClientTimeout { get; init; }

    /// <inheritdoc cref="Client.Ticket"/>
    public Ticket? Ticket { get; init; }

    /// <inheritdoc cref="PermitRequest.Cancellation"/>
    public CancellationToken Cancellation { get; init; }

    /// <inheritdoc/>
    /// <remarks>A network client's own deadline counts, since a retry would only lose its place.</remarks>
    public override TimeSpan Patience => Ticket?.Patience ?? (IsFromNetwork ? ClientTimeout ?? Timeout : default);

    /// <inheritdoc/>
    /// <remarks>The part of an upload is a slice of content that counts as a whole.</remarks>
    public override long MemoryBytes =>
        Ticket is null ? Bytes : Command.Stream is { Upload: not 0 } ? 0 : Budgets.CallBytes + Bytes;

    /// <summary>The lane that it waits in.</summary>
    public Lane Lane => this switch
    {
        { Ticket: { } ticket } => ticket.LaneFor(Bytes),
        { Command.Stream: { SaveSnapshot: not null } or { Import: not null } } => Lane.Bulk,
        { IsFromNetwork: true, Bytes: >= Budgets.LargeBytes } => Lane.Bulk,
        { Command.SessionRegister: not null } => Lane.Ordinary,
        _ when OperationTable.IsPlainWrite(Command) || OperationTable.IsUserWrite(Command) => Lane.Ordinary,
        _ => Lane.Upkeep,
    };

    /// <summary>The span of the request, if it is recorded.</summary>
    public Activity? Activity { get; init; }
}

/// <summary>The result of a command, or why there is none.</summary>
internal sealed record CommandResponse(CommandResult? Result, HarmonyException? Failure) : ILocalMessage;

/// <summary>Respond with a <see cref="ReadResponse"/> once all that is committed by now is applied here.</summary>
internal sealed record SubmitRead(TimeSpan Timeout) : ClientRequest(Timeout, 0)
{
    /// <summary>Whether its caller can read on another member, if this one's store turns out to be behind.</summary>
    public bool MayDivert { get; init; }
}

/// <summary>The read may proceed, unless there is a failure.</summary>
internal sealed record ReadResponse(HarmonyException? Failure, ReadOutcome Outcome = ReadOutcome.Passed)
    : ILocalMessage
{
    public static ReadResponse Passed { get; } = new(Failure: null);

    public static ReadResponse Diverted { get; } = new(null, ReadOutcome.Diverted);
}

/// <summary>How a read's wait for the store has ended.</summary>
internal enum ReadOutcome
{
    /// <summary>The store is recent enough.</summary>
    Passed,

    /// <summary>The store is behind, and the caller reads on another member.</summary>
    Diverted,

    /// <summary>No quorum has confirmed the store, and the caller takes it as it is.</summary>
    Unconfirmed,
}

/// <summary>From <c>RaftActor</c>: the leader, or the lack of one, has changed.</summary>
internal sealed record LeaderKnown(bool IsSelf, string? Address, Term Term) : ILocalMessage;
