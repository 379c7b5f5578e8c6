using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>
/// The API for membership changes and leadership transfers. It runs the local checks, and turns outcomes into results
/// and exceptions.
/// </summary>
internal sealed class MemberAdministration
{
    private static readonly TimeSpan ResponseSlack = TimeSpan.FromSeconds(2);

    private readonly LocalNode _node;
    private readonly TimeSpan _timeout;

    /// <summary>Creates the membership API of a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="timeout">How long a request may take.</param>
    public MemberAdministration(LocalNode node, TimeSpan timeout)
    {
        _node = node;
        _timeout = timeout;
    }

    /// <summary>A member as callers see it.</summary>
    public static Member ToMember(ClusterMember member, ReplicaView view) =>
        new(member.Id.Value, member.Name, member.RaftAddress, member.ClientUrls, member.IsLearner)
        {
            PeerUrlScheme = member.UrlScheme is "" ? null : member.UrlScheme,
            Zone = view.Zones.GetValueOrDefault(member.Id) is { Length: > 0 } zone ? zone : null,
        };

    /// <summary>Changes the members.</summary>
    public async Task<MemberChangeResult> ChangeAsync(MemberChange change, CancellationToken cancellationToken)
    {
        (bool hasAddress, string? address) = change switch
        {
            AddMember add => (true, add.RaftAddress),
            UpdateMember update => (true, update.RaftAddress),
            _ => (false, null),
        };
        (string scheme, address) = address?.Split("://", 2) is [("http" or "https") and var given, var rest]
            ? (given, rest)
            : ("", address);
        if (hasAddress && (address is null || !PeerAddress.IsReachable(address)))
        {
            throw new MembershipException(
                MembershipRefusal.BadAddress,
                $"\"{address}\" is not an address that peers can reach; it must be host:port, such as 10.0.0.4:4053.");
        }

        change = change switch
        {
            AddMember add => add with { RaftAddress = PeerAddress.Normalize(address!), UrlScheme = scheme },
            UpdateMember update => update with { RaftAddress = PeerAddress.Normalize(address!), UrlScheme = scheme },
            _ => change,
        };
        if (change is AddMember && _node.PeerProblem is { } problem)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.Malformed, $"This node cannot have peers. {problem}");
        }

        // Use the files of the incarnation that got the request. The next one's may not be open yet, and the change has
        // happened.
        NodeIncarnation incarnation = _node.Incarnation;
        ChangeResponse response = await AskAsync(
            incarnation, timeout => new SubmitChange(change, timeout), cancellationToken)
            .ConfigureAwait(false);
        return response.Outcome == ChangeOutcome.Done
            ? new MemberChangeResult(
                _node.Header(incarnation.Files.Keyspace.Revision),
                response.Member.Value,
                [.. (response.Configuration?.Members ?? []).Select(member => ToMember(member, _node.View))])
            : throw Failure(response, change);
    }

    /// <inheritdoc cref="IHarmonyDb.FinalizeUpgradeAsync"/>
    public async Task<int> FinalizeUpgradeAsync(CancellationToken cancellationToken)
    {
        await _node.Barrier.ConfirmAsync(_timeout, cancellationToken).ConfigureAwait(false);
        int version = _node.Versions.KnownVersion;
        if (version == ClusterVersion.Newest)
        {
            return version;
        }

        // Checked here first, so that the error names the members. None can hold the version below the oldest.
        if (version >= ClusterVersion.Oldest
            && LocalVersionGate.MembersBelow(version + 1, _node.View) is { Length: > 0 } members)
        {
            throw new ClusterVersionException(
                $"The cluster stays at version {version}. Upgrade these members first: {string.Join(", ", members)}.");
        }

        ChangeResponse response = await AskAsync(
            _node.Incarnation, timeout => new SubmitChange(new FinalizeUpgrade(), timeout), cancellationToken)
            .ConfigureAwait(false);
        return response is { Outcome: ChangeOutcome.Done, Configuration: { } done }
            ? done.Version
            : throw Failure(response, null);
    }

    /// <inheritdoc cref="HarmonyDb.TransferLeadershipAsync"/>
    public Task TransferLeadershipAsync(ulong memberId, CancellationToken cancellationToken) =>
        ChangeAsync(new TransferLeadership(new MemberId(memberId)), cancellationToken);

    /// <summary>Transfers leadership.</summary>
    public async Task MoveLeaderAsync(ulong memberId, CancellationToken cancellationToken)
    {
        if (_node.View is { IsLeader: true, Configuration: { } configuration }
            && configuration.Members.Count(m => !m.IsLearner) == 1)
        {
            throw new MembershipException(MembershipRefusal.BadTransferTarget,
                "This node is the only voter, so no other can lead. Add a member first.");
        }

        ChangeResponse response = await AskAsync(
            _node.Incarnation, timeout => new SubmitTransfer(new MemberId(memberId), timeout), cancellationToken)
            .ConfigureAwait(false);
        if (response.Outcome != ChangeOutcome.Done)
        {
            throw response.Outcome switch
            {
                ChangeOutcome.NotTaken => new MembershipException(MembershipRefusal.NotLeader,
                    "This node is not the leader, and only the leader can transfer leadership. Send the request to "
                    + "the leader."),
                ChangeOutcome.Busy => new MembershipException(MembershipRefusal.TransferTimedOut,
                    "The member did not catch up in time; this node remains the leader."),
                _ => Failure(response, null),
            };
        }
    }

    private static HarmonyException Failure(ChangeResponse response, MemberChange? change) => response.Outcome switch
    {
        ChangeOutcome.NotTaken => new RequestTimeoutException(
            "No leader accepted the change before the deadline. Nothing was changed."),
        ChangeOutcome.Busy => new MembershipException(MembershipRefusal.Busy,
            "Another membership change is in progress. Nothing was changed; try again in a moment."),
        ChangeOutcome.NotFound => new MembershipException(
            MembershipRefusal.NotFound, $"There is no member {response.Member}; see: harmony member list."),
        ChangeOutcome.AddressTaken => new MembershipException(
            MembershipRefusal.AddressTaken, $"Another member has this address already: {change}."),
        ChangeOutcome.NotLearner => new MembershipException(MembershipRefusal.NotLearner,
            $"Member {response.Member} is already a voter; only a learner can be promoted."),
        ChangeOutcome.NotCaughtUp =>
            new MembershipException(
                MembershipRefusal.NotCaughtUp,
                $"Member {response.Member} has not caught up with the leader yet, or its node "
                    + "was never started. Try again when it has."),
        ChangeOutcome.TooFewVoters => new MembershipException(
            MembershipRefusal.TooFewVoters, "Too few of the remaining voters are up to form a quorum. Bring one back, "
                + "or add and promote one, first."),
        ChangeOutcome.MembersTooOld => new ClusterVersionException(
            "The cluster version is unchanged: not every member has recently reported that it supports a newer one. "
                + "Upgrade the old members, and start or remove those that are down (harmony member list)."),
        ChangeOutcome.TooManyMembers => new MembershipException(MembershipRefusal.TooManyMembers,
            "The cluster has the maximum number of members. Remove one first."),
        ChangeOutcome.BadTransferTarget => new MembershipException(MembershipRefusal.BadTransferTarget,
            $"Member {response.Member} cannot lead: it is not a voter of this cluster."),
        ChangeOutcome.TransferTimedOut => new MembershipException(MembershipRefusal.TransferTimedOut,
            "The member did not take over in time; this node remains the leader."),
        _ => new OutcomeUnknownException("The leader failed or did not respond after it received the change: it may "
            + "or may not have happened. List the members to find out."),
    };

    private async Task<ChangeResponse> AskAsync(
        NodeIncarnation incarnation, Func<TimeSpan, object> request, CancellationToken cancellationToken)
    {
        NodeActors actors = await incarnation.ActorsAsync(_timeout, cancellationToken).ConfigureAwait(false);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, incarnation.Ended);
        try
        {
            return await actors.Parts.Members.Ask<ChangeResponse>(
                request(_timeout), _timeout + ResponseSlack, either.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new OutcomeUnknownException("The node stopped while the change was in progress: it may or may not "
                + "have happened. List the members to find out.");
        }
        catch (AskTimeoutException)
        {
            throw new OutcomeUnknownException("The node did not respond in time: the change may or may not have "
                + "happened. List the members to find out.");
        }
    }
}
