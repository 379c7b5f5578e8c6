using Google.Protobuf;
using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>
/// The replicated configuration, which lists the members. After the bootstrap it is the only authority on membership
/// and addresses.
/// </summary>
internal sealed class ClusterConfiguration
{
    private readonly ClusterConfigurationMessage _message;
    private readonly ClusterMember[] _members;

    private ClusterConfiguration(ClusterConfigurationMessage message)
    {
        _message = message;
        IEnumerable<ClusterMemberMessage> leaving = message.Outgoing.Where(
            m => message.Members.All(stays => stays.MemberId != m.MemberId));
        _members = message.Members.Concat(leaving).Select(m => new ClusterMember(
            new MemberId(m.MemberId), new Guid(m.BirthId.Span, bigEndian: true), m.Name, m.RaftAddress,
            [.. m.ClientUrls], m.IsLearner)
        {
            WantsVote = m.WantsVote,
            UrlScheme = m.UrlScheme,
        }).ToArray();
    }

    /// <summary>
    /// Creates the first configuration of a cluster: all founders vote, are numbered from 1 in the listed order, and
    /// start at the newest cluster version that all of them support.
    /// </summary>
    /// <param name="clusterId">The new cluster's id.</param>
    /// <param name="members">The founders.</param>
    /// <param name="createdAt">When a new database is created, in milliseconds of Unix time; 0 for a restore.</param>
    public static ClusterConfiguration Initial(ulong clusterId, IReadOnlyList<NodeIdentity> members, long createdAt = 0)
    {
        var message =
            new ClusterConfigurationMessage { ClusterId = clusterId, NextMemberId = (ulong)members.Count + 1 };
        message.ClusterVersion = ClusterVersion.ToWire(members.Min(m => m.SupportedVersion));
        if (createdAt != 0)
        {
            message.Lineage = new Lineage(createdAt).ToWire();
        }

        message.CompactsByDefault = createdAt != 0 && message.ClusterVersion >= ClusterVersion.V10;
        for (int i = 0; i < members.Count; i++)
        {
            NodeIdentity member = members[i];
            message.Members.Add(new ClusterMemberMessage
            {
                MemberId = (ulong)i + 1,
                BirthId = ByteString.CopyFrom(member.BirthId.ToByteArray(bigEndian: true)),
                Name = member.Name,
                RaftAddress = member.RaftAddress,
                ClientUrls = { member.ClientUrls },
            });
        }

        return new ClusterConfiguration(message);
    }

    /// <summary>Reads the payload of a configuration entry.</summary>
    /// <exception cref="MalformedMessageException">
    /// It is not protobuf, or breaks a rule every configuration keeps.
    /// </exception>
    public static ClusterConfiguration Parse(ReadOnlySpan<byte> payload) =>
        From(WireParser.Parse(ClusterConfigurationMessage.Parser, payload));

    /// <summary>Reads a configuration that came in a message.</summary>
    /// <exception cref="MalformedMessageException">It breaks a rule every configuration keeps.</exception>
    public static ClusterConfiguration From(ClusterConfigurationMessage message)
    {
        bool sound = message.ClusterId != 0
            && message is { ReadLeaseMs: >= 0, ClockDriftPercent: >= 0 and < 100 }
            && message.Members.Count > 0
            && message.Members.All(m => m.MemberId != 0 && m.MemberId < message.NextMemberId && m.BirthId.Length == 16)
            && message.Members.Select(m => m.MemberId).Distinct().Count() == message.Members.Count
            && message.Members.Any(m => !m.IsLearner)
            && message.Outgoing.All(
                m => m.MemberId != 0 && m.MemberId < message.NextMemberId && m.BirthId.Length == 16 && !m.IsLearner)
            && message.Outgoing.Select(m => m.MemberId).Distinct().Count() == message.Outgoing.Count;
        return sound
            ? new ClusterConfiguration(message)
            : throw new MalformedMessageException(
                "A cluster configuration names no cluster, no voter, or a member twice.");
    }

    /// <summary>The cluster version in a configuration entry's payload; 1 if it names none.</summary>
    public static int VersionOf(ReadOnlySpan<byte> payload)
    {
        try
        {
            return ClusterVersion.FromWire(
                WireParser.Parse(ClusterConfigurationMessage.Parser, payload).ClusterVersion);
        }
        catch (MalformedMessageException)
        {
            return ClusterVersion.V1;
        }
    }

    /// <summary>The cluster version.</summary>
    public int Version => ClusterVersion.FromWire(_message.ClusterVersion);

    /// <summary>The read leases that the members may hold; null for none.</summary>
    public ReadLeaseTerms? ReadLeases =>
        field ??= _message.ReadLeaseMs > 0 ? new(_message.ReadLeaseMs, _message.ClockDriftPercent) : null;

    /// <summary>Whether the database was created empty at a version that compacts by default.</summary>
    public bool CompactsByDefault => _message.CompactsByDefault;

    /// <summary>Where the database comes from.</summary>
    public Lineage Lineage => Lineage.FromWire(_message.Lineage);

    /// <summary>The cluster.</summary>
    public ulong ClusterId => _message.ClusterId;

    /// <summary>
    /// The members, in the order they joined; in a joint configuration, followed by those that leave.
    /// </summary>
    public IReadOnlyList<ClusterMember> Members => _members;

    /// <summary>Whether a membership change is in progress, so that the previous voters count as well.</summary>
    public bool IsJoint => _message.Outgoing.Count > 0;

    /// <summary>The wire form.</summary>
    public ClusterConfigurationMessage ToMessage() => _message;

    /// <summary>The payload of a configuration entry.</summary>
    public byte[] ToPayload() => _message.ToByteArray();

    /// <summary>The member with an id, or null.</summary>
    public ClusterMember? Find(MemberId id)
    {
        // Called for every message.
        foreach (ClusterMember member in _members)
        {
            if (member.Id == id)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>The member with a birth id, or null.</summary>
    public ClusterMember? Find(Guid birthId) =>
        birthId == default ? null : Members.FirstOrDefault(m => m.BirthId == birthId);

    /// <summary>
    /// Whether this id belonged to a member that is no longer listed. Ids are never reused, so this is permanent.
    /// </summary>
    public bool WasRemoved(MemberId id) => id.Value < _message.NextMemberId && Find(id) is null;

    /// <summary>
    /// A copy with another learner, which will be bound to the first uninitialized directory at this address.
    /// </summary>
    /// <param name="raftAddress">Where the new member's remoting will listen.</param>
    /// <param name="wantsVote">Whether the leader promotes it once it has caught up.</param>
    public ClusterConfiguration WithLearner(string raftAddress, bool wantsVote) =>
        With(message => message.Members.Add(new ClusterMemberMessage
        {
            MemberId = message.NextMemberId++,
            BirthId = ByteString.CopyFrom(new byte[16]),
            RaftAddress = raftAddress,
            IsLearner = true,
            WantsVote = wantsVote,
        }));

    /// <summary>
    /// A copy with a member bound to a directory. From then on only that directory can be this member (R9).
    /// </summary>
    public ClusterConfiguration WithBinding(MemberId id, NodeIdentity folder) => With(id, member =>
    {
        member.BirthId = ByteString.CopyFrom(folder.BirthId.ToByteArray(bigEndian: true));
        member.Name = folder.Name;
        member.ClientUrls.Clear();
        member.ClientUrls.AddRange(folder.ClientUrls);
    });

    /// <summary>A copy with a learner promoted to a voter.</summary>
    public ClusterConfiguration WithVoter(MemberId id) => With(id, member =>
    {
        member.IsLearner = false;
        member.WantsVote = false;
    });

    /// <summary>A copy with a voter demoted to a learner.</summary>
    public ClusterConfiguration WithoutVote(MemberId id) => With(id, member => member.IsLearner = true);

    /// <summary>A copy with a member on another node, whose name it takes.</summary>
    public ClusterConfiguration WithNode(MemberId id, string name, string raftAddress) => With(id, member =>
    {
        member.Name = name;
        member.RaftAddress = raftAddress;
    });

    /// <summary>A copy with another lineage.</summary>
    public ClusterConfiguration WithLineage(Lineage lineage) => With(message => message.Lineage = lineage.ToWire());

    /// <summary>A copy with a member at another address. It stays a learner or a voter (R10).</summary>
    public ClusterConfiguration WithAddress(MemberId id, string raftAddress) =>
        With(id, member => member.RaftAddress = raftAddress);

    /// <summary>With the scheme of a member's peer URL. Unchanged below cluster version 3, which stores none.</summary>
    public ClusterConfiguration WithUrlScheme(MemberId id, string scheme) =>
        Version < ClusterVersion.V3 ? this : With(id, member => member.UrlScheme = scheme);

    /// <summary>A copy with other client URLs for a member.</summary>
    public ClusterConfiguration WithClientUrls(MemberId id, IReadOnlyList<string> urls) => With(id, member =>
    {
        member.ClientUrls.Clear();
        member.ClientUrls.AddRange(urls);
    });

    /// <summary>A copy at another cluster version.</summary>
    public ClusterConfiguration WithVersion(int version) =>
        With(message => message.ClusterVersion = ClusterVersion.ToWire(version));

    /// <summary>A copy with other read leases, or with none.</summary>
    public ClusterConfiguration WithReadLeases(ReadLeaseTerms? terms) => With(message =>
    {
        message.ReadLeaseMs = terms?.Milliseconds ?? 0;
        message.ClockDriftPercent = terms?.DriftPercent ?? 0;
    });

    /// <summary>A copy without a member.</summary>
    public ClusterConfiguration Without(MemberId id) =>
        With(message => message.Members.Remove(message.Members.Single(m => m.MemberId == id.Value)));

    private ClusterConfiguration With(Action<ClusterConfigurationMessage> change)
    {
        ClusterConfigurationMessage message = _message.Clone();
        change(message);
        return From(message);
    }

    private ClusterConfiguration With(MemberId id, Action<ClusterMemberMessage> change) =>
        With(message => change(message.Members.Single(m => m.MemberId == id.Value)));
}

/// <summary>A member of the replicated configuration.</summary>
internal sealed record ClusterMember(
    MemberId Id, Guid BirthId, string Name, string RaftAddress, IReadOnlyList<string> ClientUrls, bool IsLearner)
{
    /// <summary>Whether the leader promotes this learner once it has caught up.</summary>
    public bool WantsVote { get; init; }

    /// <summary>The scheme of the peer URL that it was added or updated with; empty for none.</summary>
    public string UrlScheme { get; init; } = "";

    /// <summary>Whether a directory has joined as this member.</summary>
    public bool IsBound => BirthId != default;

    /// <summary>Whether it listens at an address, however that is spelled.</summary>
    public bool IsAt(string raftAddress) => PeerAddress.AreSame(RaftAddress, raftAddress);
}

/// <summary>Reads the voters and learners for Raft from the payload of a configuration entry.</summary>
internal sealed class ClusterConfigurationCodec : IConfigurationCodec
{
    /// <inheritdoc/>
    public Raft.Configuration Decode(ReadOnlyMemory<byte> payload)
    {
        var configuration = ClusterConfiguration.Parse(payload.Span);
        ClusterConfigurationMessage message = configuration.ToMessage();
        MemberId[] outgoing = [.. message.Outgoing.Select(m => new MemberId(m.MemberId))];
        MemberId[] learners = [.. message.Members.Where(m => m.IsLearner).Select(m => new MemberId(m.MemberId))];
        return new Raft.Configuration(
            [.. message.Members.Where(m => !m.IsLearner).Select(m => new MemberId(m.MemberId))],
            outgoing, learners.Except(outgoing), learners.Intersect(outgoing))
        {
            ReadLeases = configuration.ReadLeases,
        };
    }

    /// <summary>The part of a configuration that Raft needs, together with its encoded form.</summary>
    public static Raft.Configuration Decode(ClusterConfiguration configuration) =>
        Raft.Configuration.Decode(new ClusterConfigurationCodec(), configuration.ToPayload());

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> EncodeJoint(Raft.Configuration current, Raft.Configuration target)
    {
        ClusterConfigurationMessage joint = ClusterConfiguration.Parse(target.Payload.Span).ToMessage().Clone();
        joint.Outgoing.Add(
            ClusterConfiguration.Parse(current.Payload.Span).ToMessage().Members.Where(m => !m.IsLearner));
        return joint.ToByteArray();
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> EncodeFinal(Raft.Configuration joint)
    {
        ClusterConfigurationMessage final = ClusterConfiguration.Parse(joint.Payload.Span).ToMessage().Clone();
        final.Outgoing.Clear();
        return final.ToByteArray();
    }
}
