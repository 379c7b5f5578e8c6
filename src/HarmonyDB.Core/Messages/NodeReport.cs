using Google.Protobuf;
using Google.Protobuf.Collections;

namespace HarmonyDB.Messages;

/// <summary>What a node reports to the other nodes of its Akka.Cluster, beside its identity.</summary>
/// <param name="Phase">Its phase since it opened its data directory.</param>
internal sealed record NodeReport(NodePhase Phase)
{
    /// <summary>The data directory that it last heard at the receiver's address: an acknowledgement.</summary>
    public Guid HeardBirthId { get; init; }

    /// <summary>Whether it has known a leader within the last seconds.</summary>
    public bool HasQuorum { get; init; }

    /// <summary>Whether it is stopping gracefully.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>Whether its own configuration has it at another address.</summary>
    public bool HasMoved { get; init; }

    /// <summary>Its <c>harmony.cluster.join</c>.</summary>
    public bool Joins { get; init; }

    /// <summary>Whether it has heard an initialized node since it started.</summary>
    public bool KnowsDatabase { get; init; }

    /// <summary>Its <c>harmony.cluster.expected-members</c>; 0 if unknown.</summary>
    public int ExpectedVoters { get; init; }

    /// <summary>The number of members in its configuration, learners included.</summary>
    public int MemberCount { get; init; }

    /// <summary>The lineage of its database; null while it has no configuration.</summary>
    public Lineage? Lineage { get; init; }

    /// <summary>The last index of its log.</summary>
    public ulong LastIndex { get; init; }

    /// <summary>The bytes in use in its store.</summary>
    public long StoreBytes { get; init; }

    /// <summary>Its zone; empty if it has none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The voters of its configuration. The type compares by value.</summary>
    public RepeatedField<ulong> Voters { get; init; } = [];

    /// <summary>The log index of its configuration.</summary>
    public ulong ConfigurationIndex { get; init; }

    /// <summary>Whether it has served while a majority of its voters was in this Akka.Cluster.</summary>
    public bool IsEstablished { get; init; }

    /// <summary>Whether it was restored, and has logged nothing since.</summary>
    public bool IsUnusedRestore => Lineage is { Restores: > 0 } lineage && lineage.RestoredIndex == LastIndex;

    /// <summary>Reads the field of a message. An unknown phase counts as the last one.</summary>
    public static NodeReport? FromWire(NodeReportMessage? wire)
    {
        if (wire is null)
        {
            return null;
        }

        return new NodeReport((NodePhase)Math.Min(wire.Phase, (uint)NodePhase.Serving))
        {
            HeardBirthId = wire.HeardBirthId.Length == 16 ? new Guid(wire.HeardBirthId.Span, bigEndian: true) : default,
            HasQuorum = wire.HasQuorum,
            IsLeaving = wire.IsLeaving,
            HasMoved = wire.HasMoved,
            Joins = wire.Joins,
            KnowsDatabase = wire.KnowsDatabase,
            ExpectedVoters = wire.ExpectedVoters,
            MemberCount = wire.MemberCount,
            Lineage = wire.Lineage is null ? null : Messages.Lineage.FromWire(wire.Lineage),
            LastIndex = wire.LastIndex,
            StoreBytes = wire.StoreBytes,
            Zone = wire.Zone,
            Voters = wire.Voters,
            ConfigurationIndex = wire.ConfigurationIndex,
            IsEstablished = wire.IsEstablished,
        };
    }

    /// <summary>The field of a message.</summary>
    public NodeReportMessage ToWire() => new()
    {
        Phase = (uint)Phase,
        HeardBirthId = ByteString.CopyFrom(HeardBirthId.ToByteArray(bigEndian: true)),
        HasQuorum = HasQuorum,
        IsLeaving = IsLeaving,
        HasMoved = HasMoved,
        Joins = Joins,
        KnowsDatabase = KnowsDatabase,
        ExpectedVoters = ExpectedVoters,
        MemberCount = MemberCount,
        Lineage = Lineage?.ToWire(),
        LastIndex = LastIndex,
        StoreBytes = StoreBytes,
        Zone = Zone,
        Voters = { Voters },
        ConfigurationIndex = ConfigurationIndex,
        IsEstablished = IsEstablished,
    };
}

/// <summary>A node's phase since it opened its data directory. The numbers are sent to peers.</summary>
internal enum NodePhase
{
    /// <summary>It takes no part in Raft, and writes nothing.</summary>
    Held = 0,

    /// <summary>It takes part in Raft, and has not known a leader yet.</summary>
    Released = 1,

    /// <summary>It has known a leader.</summary>
    Serving = 2,
}
