using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Node;

/// <summary>Changes of members and of leadership as a caller asks for them: checks what can be checked here, and turns outcomes into results and exceptions.</summary>
internal sealed class MemberAdministration
{
    private static readonly TimeSpan AnswerSlack = TimeSpan.FromSeconds(2);

    private readonly LocalNode _node;
    private readonly TimeSpan _timeout;

    /// <summary>Creates it for a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="timeout">How long a request may take.</param>
    public MemberAdministration(LocalNode node, TimeSpan timeout)
    {
        _node = node;
        _timeout = timeout;
    }

    /// <summary>A member as callers see it.</summary>
    public static Member ToMember(ClusterMember member) => new(member.Id.Value, member.Name, member.RaftAddress, member.ClientUrls, member.IsLearner);

    /// <summary>Changes the members.</summary>
    public async Task<MemberChangeResult> ChangeAsync(MemberChange change, CancellationToken cancellationToken)
    {
        (bool hasAddress, string? address) = change switch
        {
            AddMember add => (true, add.RaftAddress),
            UpdateMember update => (true, update.RaftAddress),
            _ => (false, null),
        };
        if (hasAddress && (address is null || !PeerAddress.IsReachable(address)))
        {
            throw new MembershipException(
                MembershipRefusal.BadAddress, $"\"{address}\" is not an address that peers can reach; it must be host:port, such as 10.0.0.4:4053.");
        }

        change = change switch
        {
            AddMember add => add with { RaftAddress = PeerAddress.Normalize(add.RaftAddress) },
            UpdateMember update => update with { RaftAddress = PeerAddress.Normalize(update.RaftAddress) },
            _ => change,
        };
        if (change is AddMember && _node.PeerProblem is { } problem)
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, $"This node cannot have peers. {problem}");
        }

        // The files of the life that was asked: the next one's may not be open yet, and the change has happened.
        NodeIncarnation incarnation = _node.Incarnation;
        ChangeAnswer answer = await AskAsync(incarnation, timeout => new SubmitChange(change, timeout), cancellationToken).ConfigureAwait(false);
        return answer.Outcome == ChangeOutcome.Done
            ? new MemberChangeResult(_node.Header(incarnation.Files.Keyspace.Revision), answer.Member.Value, [.. (answer.Configuration?.Members ?? []).Select(ToMember)])
            : throw Failure(answer, change);
    }

    /// <inheritdoc cref="IHarmonyDb.FinalizeUpgradeAsync"/>
    public async Task<int> FinalizeUpgradeAsync(CancellationToken cancellationToken)
    {
        await _node.ConfirmReadAsync(ReadConsistency.Linearizable, _timeout, cancellationToken).ConfigureAwait(false);
        int version = _node.Versions.KnownVersion;
        if (version == ClusterVersion.Newest)
        {
            return version;
        }

        // Checked here first, because a leader that is too old would not understand the request.
        if (LocalVersionGate.MembersBelow(version + 1, _node.View) is { Length: > 0 } members)
        {
            throw new ClusterVersionException(
                $"The cluster stays at version {version}. Upgrade these members first: {string.Join(", ", members)}.");
        }

        ChangeAnswer answer = await AskAsync(
            _node.Incarnation, timeout => new SubmitChange(new FinalizeUpgrade(), timeout), cancellationToken)
            .ConfigureAwait(false);
        return answer is { Outcome: ChangeOutcome.Done, Configuration: { } done } ? done.Version : throw Failure(answer, null);
    }

    /// <inheritdoc cref="HarmonyDb.TransferLeadershipAsync"/>
    public async Task TransferLeadershipAsync(ulong memberId, CancellationToken cancellationToken)
    {
        await _node.Versions.RequireAsync(ClusterVersion.V2, _timeout, cancellationToken).ConfigureAwait(false);
        await ChangeAsync(new TransferLeadership(new MemberId(memberId)), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Hands leadership over.</summary>
    public async Task MoveLeaderAsync(ulong memberId, CancellationToken cancellationToken)
    {
        if (_node.View is { IsLeader: true, Configuration: { } configuration } && configuration.Members.Count(m => !m.IsLearner) == 1)
        {
            throw new MembershipException(MembershipRefusal.BadTransferTarget, "This node is the only voter: there is nobody to lead instead. Add a member first.");
        }

        ChangeAnswer answer = await AskAsync(_node.Incarnation, timeout => new SubmitTransfer(new MemberId(memberId), timeout), cancellationToken).ConfigureAwait(false);
        if (answer.Outcome != ChangeOutcome.Done)
        {
            throw answer.Outcome switch
            {
                ChangeOutcome.NotTaken => new MembershipException(MembershipRefusal.NotLeader, "This node does not lead; only the leader can hand leadership over. Ask it."),
                ChangeOutcome.Busy => new MembershipException(MembershipRefusal.TransferTimedOut, "The member was not ready to take over in time; this node leads on."),
                _ => Failure(answer, null),
            };
        }
    }

    private static HarmonyException Failure(ChangeAnswer answer, MemberChange? change) => answer.Outcome switch
    {
        ChangeOutcome.NotTaken => new RequestTimeoutException("No leader took the change before the deadline. Nothing happened."),
        ChangeOutcome.Busy => new MembershipException(MembershipRefusal.Busy, "Another change of the members is under way. Nothing happened; try again in a moment."),
        ChangeOutcome.NotFound => new MembershipException(MembershipRefusal.NotFound, $"There is no member {answer.Member}; see: harmony member list."),
        ChangeOutcome.AddressTaken => new MembershipException(MembershipRefusal.AddressTaken, $"Another member has this address already: {change}."),
        ChangeOutcome.NotLearner => new MembershipException(MembershipRefusal.NotLearner, $"Member {answer.Member} has a vote already; only a learner can be promoted."),
        ChangeOutcome.NotCaughtUp => new MembershipException(
            MembershipRefusal.NotCaughtUp, $"Member {answer.Member} has not caught up with the leader yet, or its node was never started. Try again when it has."),
        ChangeOutcome.TooFewVoters => new MembershipException(
            MembershipRefusal.TooFewVoters, "Too few of the voters that would remain are there to decide anything. Bring one back, or add and promote one, first."),
        ChangeOutcome.MembersTooOld => new ClusterVersionException(
            "The cluster version stays: the leader has not heard lately from every member that it supports a newer "
            + "one. Start or remove the members that are down (harmony member list)."),
        ChangeOutcome.TooManyMembers => new MembershipException(MembershipRefusal.TooManyMembers, "The cluster has as many members as it can have. Remove one first."),
        ChangeOutcome.BadTransferTarget => new MembershipException(MembershipRefusal.BadTransferTarget, $"Member {answer.Member} cannot lead: it is no voter of this cluster."),
        ChangeOutcome.TransferTimedOut => new MembershipException(MembershipRefusal.TransferTimedOut, "The member did not take over in time; this node leads on."),
        _ => new OutcomeUnknownException("The leader fell, or did not answer before the deadline, after it was given the change: it may or may not have happened. List the members to find out."),
    };

    private async Task<ChangeAnswer> AskAsync(NodeIncarnation incarnation, Func<TimeSpan, object> question, CancellationToken cancellationToken)
    {
        NodeActors actors = await incarnation.ActorsAsync(_timeout, cancellationToken).ConfigureAwait(false);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, incarnation.Ended);
        try
        {
            return await actors.Parts.Members.Ask<ChangeAnswer>(question(_timeout), _timeout + AnswerSlack, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new OutcomeUnknownException("The node stopped while the change was under way: it may or may not have happened. List the members to find out.");
        }
        catch (AskTimeoutException)
        {
            throw new OutcomeUnknownException("The node did not answer in time: the change may or may not have happened. List the members to find out.");
        }
    }
}
