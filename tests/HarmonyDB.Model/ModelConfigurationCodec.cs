using HarmonyDB.Raft;

namespace HarmonyDB.Model;

/// <summary>
/// Configurations as bytes: for voters, outgoing voters, learners and next learners in turn, how many there are and
/// then each. One more byte stands for read leases.
/// </summary>
internal sealed class ModelConfigurationCodec : IConfigurationCodec
{
    /// <summary>The one codec; it holds nothing.</summary>
    public static ModelConfigurationCodec Instance { get; } = new();

    /// <summary>So long that no tick ends them. Their end is an event of its own.</summary>
    public static ReadLeaseTerms Leases { get; } = new(Milliseconds: 3_600_000, DriftPercent: 0);

    /// <summary>A configuration of voters alone, one for each bit set. The next bit stands for read leases.</summary>
    public static byte[] EncodeVoters(int mask) =>
        Encode(
            mask >> ClusterState.Members == 0 ? null : Leases,
            [
                .. Enumerable.Range(0, ClusterState.Members)
                    .Where(bit => (mask & (1 << bit)) != 0)
                    .Select(bit => new MemberId((ulong)bit + 1)),
            ],
            [], [], []);

    /// <inheritdoc/>
    public Configuration Decode(ReadOnlyMemory<byte> payload)
    {
        var bytes = payload.Span;
        var (voters, outgoing, learners, learnersNext) =
            (Take(ref bytes), Take(ref bytes), Take(ref bytes), Take(ref bytes));
        return new Configuration(voters, outgoing, learners, learnersNext)
        {
            ReadLeases = bytes.IsEmpty ? null : Leases,
        };
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> EncodeJoint(Configuration current, Configuration target) =>
        Encode(target.ReadLeases, target.Voters, current.Voters, [.. target.Learners.Except(current.Voters)],
        [
            .. target.Learners.Intersect(current.Voters),
        ]);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> EncodeFinal(Configuration joint) =>
        Encode(joint.ReadLeases, joint.Voters, [], [.. joint.Learners, .. joint.LearnersNext], []);

    private static byte[] Encode(ReadLeaseTerms? leases, params IReadOnlyList<MemberId>[] lists) =>
    [
        .. lists.SelectMany(list => list.Select(member => (byte)member.Value).Prepend((byte)list.Count)),
        .. new byte[leases is null ? 0 : 1],
    ];

    private static List<MemberId> Take(ref ReadOnlySpan<byte> bytes)
    {
        var members = new List<MemberId>();
        foreach (var id in bytes[1..(1 + bytes[0])])
        {
            members.Add(new MemberId(id));
        }
        bytes = bytes[(1 + bytes[0])..];
        return members;
    }
}
