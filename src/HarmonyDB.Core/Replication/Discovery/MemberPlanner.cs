using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>What a leader should change about the members, most urgent first. Pure.</summary>
/// <remarks>
/// A voter loses its vote only to a spare (a learner that has caught up), or because fewer voters are wanted. It stays
/// a member then, so it needs no snapshot if it returns. Missing nodes never lower the number of voters, or both sides
/// of a partition could end up with a majority. The leader rejects a change that would leave too few responding voters.
/// </remarks>
internal static class MemberPlanner
{
    /// <summary>The changes that are due. The leader proposes the first that it can.</summary>
    /// <param name="current">The configuration in force, which is committed and not joint.</param>
    /// <param name="leader">This member.</param>
    /// <param name="members">What is known of each member.</param>
    /// <param name="newcomers">The uninitialized nodes that are Up and no members, oldest first.</param>
    /// <param name="wanted">The fewest and the most voters to have.</param>
    public static IEnumerable<PlannedChange> Plan(
        ClusterConfiguration current,
        MemberId leader,
        IReadOnlyList<PlannedMember> members,
        IReadOnlyList<NodeIdentity> newcomers,
        (int Min, int Max) wanted)
    {
        if (members.Where(m => m.MovedTo is not null).ToArray() is [_, ..] moved)
        {
            yield return new PlannedChange(
                moved.Aggregate(current, (target, m) => target.WithNode(m.Id, m.MovedTo!.Name, m.MovedTo.Address)),
                string.Join(", ", moved.Select(m => $"{m} has moved to {m.MovedTo!.Address}")));
        }

        // The leader comes last, since it leads no more once it has given its vote away.
        PlannedMember[] voters =
            [.. members.Where(m => !m.Member.IsLearner).OrderByDescending(m => (m.Id != leader, m.Presence))];
        PlannedMember[] staying = [.. voters.Where(m => m.Presence < MemberPresence.Departed)];

        // A member without a zone may be in any, so it ranks between an empty zone and one that has a voter.
        PlannedMember? spare = members.Where(m => m.IsSpare).MinBy(m => (VotersBeside(m), m.Zone is null));
        foreach (PlannedMember voter in voters.Where(m => spare is not null && m.Presence >= MemberPresence.Departed))
        {
            yield return MoveVote(voter, spare!, "");
        }

        int promised = members.Count(
            m => m is { Member: { WantsVote: true, IsBound: true }, Presence: MemberPresence.Present });
        if (spare is not null && voters.Length + promised < wanted.Min)
        {
            yield return new PlannedChange(current.WithVoter(spare.Id), $"{spare} becomes a voter");
        }

        if (voters.Length > wanted.Max)
        {
            PlannedMember surplus = voters.MaxBy(m => (m.Presence, VotersBeside(m), m.Id != leader, m.Id.Value))!;
            yield return new PlannedChange(
                current.WithoutVote(surplus.Id), $"{surplus} becomes a spare, since {wanted.Max} voters are expected")
            {
                LosesVote = surplus.Id,
            };
        }

        // Each move narrows the gap between two zones, so the moves end. It can wait until no voter is in trouble.
        if (spare is { Zone: not null } && voters.All(m => m.Presence == MemberPresence.Present)
            && voters.MaxBy(VotersBeside) is { } crowded && VotersBeside(crowded) > VotersBeside(spare) + 1)
        {
            yield return MoveVote(crowded, spare, $", to move it from zone {crowded.Zone} to zone {spare.Zone}");
        }

        bool isFull = members.Count >= MemberChanges.MembersMaximum;
        MemberPresence removedFrom = isFull && newcomers.Count > 0 ? MemberPresence.Departed : MemberPresence.Gone;
        foreach (PlannedMember learner in members.Where(m => m.Member.IsLearner && m.Presence >= removedFrom))
        {
            yield return new PlannedChange(current.Without(learner.Id), $"{learner} is removed");
        }

        if (!isFull && newcomers is [var newcomer, ..])
        {
            ClusterConfiguration target = current.WithLearner(newcomer.RaftAddress, wantsVote: false);
            MemberId id = target.Members[^1].Id;
            yield return new PlannedChange(
                target.WithBinding(id, newcomer), $"{newcomer.RaftAddress} joins as member {id}");
        }

        int VotersBeside(PlannedMember member) => member.Zone is null ? 0 : staying.Count(m => m.Zone == member.Zone);

        PlannedChange MoveVote(PlannedMember from, PlannedMember to, string purpose) =>
            new(current.WithVoter(to.Id).WithoutVote(from.Id), $"{to} takes over the vote of {from}{purpose}")
            {
                LosesVote = from.Id,
                GainsVote = to.Id,
            };
    }
}

/// <summary>What the planner knows of a member.</summary>
/// <param name="Member">The member.</param>
/// <param name="Presence">Whether it is present.</param>
internal sealed record PlannedMember(ClusterMember Member, MemberPresence Presence)
{
    public MemberId Id => Member.Id;

    /// <summary>Whether it is a learner that has caught up, on a node that is Up and stays.</summary>
    public bool IsSpare { get; init; }

    /// <summary>Its zone; null if it has none, or if that is not known.</summary>
    public string? Zone { get; init; }

    /// <summary>The node that runs it, if the configuration has another address.</summary>
    public ClusterNode? MovedTo { get; init; }

    public override string ToString() => $"member {Id} ({Member.RaftAddress})";
}
