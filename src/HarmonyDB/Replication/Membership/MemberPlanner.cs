using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// What a leader changes about the members next, given which nodes are there. One change at a time, each safe by itself: a node that comes learns first,
/// a learner is promoted when a voter is missing, and takes the place of one that is gone for long. A voter never leaves without that. Pure.
/// </summary>
/// <remarks>
/// Who is there is a suggestion. It never shrinks the number of voters: a cluster whose nodes are gone without replacement waits for them, since to count only those
/// that are seen is how two halves come to count themselves whole. The leader refuses on its own what would leave too few active voters.
/// </remarks>
internal sealed class MemberPlanner
{
    // More than the leader lets a new voter lack, as what is known of the members is a moment old.
    private const ulong LagMaximumEntries = 1000;

    private readonly int _expected;
    private readonly int _membersMaximum;

    /// <summary>Creates it.</summary>
    /// <param name="expected">How many members are to vote.</param>
    /// <param name="membersMaximum">Most members, learners among them.</param>
    public MemberPlanner(int expected, int membersMaximum)
    {
        _expected = expected;
        _membersMaximum = membersMaximum;
    }

    /// <summary>The next change; null when all is as it should be, or nothing safe can be done.</summary>
    /// <param name="configuration">The members.</param>
    /// <param name="self">Address of the leader, which is never replaced.</param>
    /// <param name="there">Addresses of the nodes that can be members, oldest first.</param>
    /// <param name="presence">Whether a member is there.</param>
    /// <param name="match">How much of the log a member has: the spare that has most is the one to vote. One with a full disk is there, and never catches up.</param>
    public MemberChange? Next(
        ClusterConfiguration configuration, string self, IReadOnlyList<string> there, Func<ClusterMember, MemberPresence> presence, Func<ClusterMember, ulong> match)
    {
        bool Is(ClusterMember member, MemberPresence wanted) => (member.IsAt(self) ? MemberPresence.There : presence(member)) == wanted;
        IReadOnlyList<ClusterMember> members = configuration.Members;

        // One without a folder may never get one: it takes nobody's place.
        int voters = members.Count(m => !m.IsLearner || m is { WantsVote: true, IsBound: true });

        // A learner decides nothing: it leaves first, and makes room.
        if (members.FirstOrDefault(m => m.IsLearner && Is(m, MemberPresence.Gone)) is { } goneLearner)
        {
            return new RemoveMember(goneLearner.Id);
        }

        ClusterMember? spare = members.Where(m => m is { IsLearner: true, WantsVote: false, IsBound: true } && Is(m, MemberPresence.There)).MaxBy(match);
        string? stranger = members.Count < _membersMaximum ? there.FirstOrDefault(a => members.All(m => !m.IsAt(a))) : null;

        // One that lacks much may never catch up: who is new is taken in first.
        if (spare is not null && voters < _expected && (stranger is null || match(spare) + LagMaximumEntries >= members.Max(match)))
        {
            return new PromoteMember(spare.Id);
        }

        if (stranger is not null)
        {
            // Beside a spare it is one more: whichever has most is promoted, and not both.
            return new AddMember(stranger, IsLearner: spare is not null || members.Count(m => !m.IsLearner || m.WantsVote) >= _expected);
        }

        if (members.FirstOrDefault(m => !m.IsLearner && Is(m, MemberPresence.Gone)) is not { } goneVoter)
        {
            return null;
        }

        // More voters than expected are what an operator made, or a learner that was promoted while the one it stands in for came back.
        return members.Count(m => !m.IsLearner) > _expected ? new RemoveMember(goneVoter.Id)
            : spare is not null ? new ReplaceMember(goneVoter.Id, spare.Id)
            : null;
    }
}

/// <summary>Whether a member is there, as far as the leader can tell.</summary>
internal enum MemberPresence
{
    /// <summary>It is.</summary>
    There,

    /// <summary>It is not, and may come back.</summary>
    Missed,

    /// <summary>It has been missed for so long that it is to be replaced.</summary>
    Gone,
}
