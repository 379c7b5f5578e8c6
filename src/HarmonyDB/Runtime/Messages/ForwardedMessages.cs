using Akka.Event;
using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>A message between nodes that an actor other than <c>RaftActor</c> sends.</summary>
/// <remarks>Losing one is normal while a peer is down, so it is not logged as a dead letter.</remarks>
internal interface IActorPeerMessage : IPeerMessage, IDeadLetterSuppression;

/// <summary>
/// Commands forwarded to the leader; <see cref="Payload"/> is a serialized <see cref="CommandBatch"/>.
/// </summary>
internal sealed record ForwardedBatch(ulong ClusterId, ulong BatchId, ReadOnlyMemory<byte> Payload)
    : IActorPeerMessage
{
    /// <summary>The batch that the leader must have accepted first; 0 for none.</summary>
    public ulong After { get; init; }

    /// <summary>Set if the sender is a member that wants to commit the batch itself.</summary>
    public BatchTicket? Ticket { get; init; }
}

/// <summary>The outcome of a <see cref="ForwardedBatch"/>.</summary>
internal sealed record ForwardedBatchResponse(ulong BatchId, BatchOutcome Outcome, IReadOnlyList<CommandResult> Results)
    : IActorPeerMessage, Akka.Actor.INoSerializationVerificationNeeded;

/// <summary>Lease requests, forwarded to the leader.</summary>
internal sealed record LeaseQuestions(ulong ClusterId, IReadOnlyList<LeaseQuestion> Questions) : IActorPeerMessage
{
    /// <summary>The most requests in one message: about 25 KiB, which fits the smallest frame.</summary>
    public const int Maximum = 1024;
}

/// <summary>A request to renew or inspect a lease.</summary>
/// <param name="Id">Its number at the requesting node.</param>
/// <param name="Lease">The lease.</param>
/// <param name="Renews">Whether to renew the lease, or only to read its remaining time.</param>
internal readonly record struct LeaseQuestion(ulong Id, long Lease, bool Renews);

/// <summary>The responses to <see cref="LeaseQuestions"/>.</summary>
internal sealed record LeaseResponses(IReadOnlyList<LeaseResponse> Answers) : IActorPeerMessage
{
    /// <summary>The most responses in one message: about 40 KiB, which fits the smallest frame.</summary>
    public const int Maximum = 1024;
}

/// <summary>The response to a <see cref="LeaseQuestion"/>.</summary>
/// <param name="Id">The request's number.</param>
/// <param name="Outcome">The outcome.</param>
/// <param name="TimeToLive">The granted time to live, in seconds.</param>
/// <param name="Remaining">The remaining time, to the millisecond.</param>
internal readonly record struct LeaseResponse(ulong Id, LeaseOutcome Outcome, long TimeToLive, TimeSpan Remaining);

/// <summary>The outcome of a lease request.</summary>
internal enum LeaseOutcome
{
    /// <summary>The receiver does not lead, or has not confirmed its leadership yet.</summary>
    NotLeader,

    /// <summary>The lease exists, and was renewed if that was requested.</summary>
    Found,

    /// <summary>There is no such lease, or it is being revoked.</summary>
    NotFound,

    /// <summary>Too many requests are already waiting.</summary>
    Overloaded,
}

/// <summary>A membership change, forwarded to the leader.</summary>
internal sealed record ForwardedChange(ulong ClusterId, ulong ChangeId, MemberChange Change) : IActorPeerMessage;

/// <summary>The outcome of a <see cref="ForwardedChange"/>, with the resulting members if it succeeded.</summary>
internal sealed record ForwardedChangeResponse(
    ulong ChangeId, ChangeOutcome Outcome, MemberId Member, ClusterConfiguration? Configuration) : IActorPeerMessage;
