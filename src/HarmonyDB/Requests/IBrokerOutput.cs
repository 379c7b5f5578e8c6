using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>What a <see cref="RequestBroker"/> asks its host to do. No method may call back into the broker.</summary>
internal interface IBrokerOutput
{
    /// <summary>Sends a response to the requester that the host named with the request.</summary>
    void Reply(object requester, object response);

    /// <inheritdoc cref="Replica.Propose"/>
    void Propose(ulong batchId, ReadOnlyMemory<byte> payload, Term onlyIn, BatchPlace? place);

    /// <summary>Sends a batch to the leader's broker. It may be lost.</summary>
    void Forward(ForwardedBatch batch, string leaderAddress);

    /// <inheritdoc cref="Replica.ReadIndex"/>
    void ReadIndex(ulong requestId);
}

/// <summary>Learns what became of a broker's requests, for logs, metrics and traces.</summary>
internal interface IBrokerObserver
{
    /// <summary>A batch was applied. Only the leader knows the times of its stages.</summary>
    void Applied(SentBatch batch, IReadOnlyList<CommandResult> results, BatchTimes? times, TimeSpan now);

    /// <summary>The writes that wait at a tick.</summary>
    void Waiting(IReadOnlyList<WaitingLine<PendingCommand>> lanes, TimeSpan now);

    /// <summary>A write has failed.</summary>
    void Failed(PendingCommand command, TimeSpan now);

    /// <summary>Another node's batch breaks a limit.</summary>
    void Rejected(object sender, string problem);

    /// <summary>Reads may proceed. The times are those of the oldest.</summary>
    void Confirmed(TimeSpan arrivedAt, TimeSpan askedAt, TimeSpan indexKnownAt, TimeSpan now);

    /// <summary>Reads have timed out.</summary>
    void Unconfirmed(TimeSpan arrivedAt, TimeSpan now);
}

/// <summary>What a <see cref="RequestBroker"/> needs to know of its node.</summary>
/// <param name="ClusterId">The node's cluster; 0 before the bootstrap.</param>
/// <param name="Serving">How the node serves.</param>
/// <param name="ClusterVersion">The cluster version at the end of its log.</param>
/// <param name="Committer">This member, if it takes part in delegated commits; otherwise none.</param>
/// <param name="WhyUnserved">Why the node reaches no leader or gets no response, if it knows.</param>
/// <param name="ReceivedAt">When its batches were last known to be still arriving at a server.</param>
internal readonly record struct NodeFacts(
    ulong ClusterId,
    ServingState Serving,
    int ClusterVersion = Messages.ClusterVersion.Newest,
    MemberId Committer = default,
    string? WhyUnserved = null,
    TimeSpan ReceivedAt = default)
{
    /// <summary>
    /// Whether this node logs in to a server, and the cluster supports sessions that stay valid across logins.
    /// </summary>
    public bool RenewsLogin { get; init; }

    /// <summary>Whether its last attempt to log in was rejected.</summary>
    public bool IsLoginRejected { get; init; }
}
