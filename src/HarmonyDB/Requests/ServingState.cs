using HarmonyDB.Client;
using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>
/// What a member can serve now. Reads, writes, health checks and error messages all depend on this value. Pure.
/// </summary>
/// <remarks><c>DESIGN.md</c> has the table of what each kind of call does in each mode.</remarks>
/// <param name="Mode">The condition of its store.</param>
/// <param name="Restore">What an automatic restore still waits for.</param>
/// <param name="WhyWritesWait">
/// Why writes wait, with the remedy; set only for <see cref="RestoreWait.Majority"/>.
/// </param>
internal sealed record ServingState(
    ServingMode Mode, RestoreWait Restore = RestoreWait.None, string? WhyWritesWait = null)
{
    private static readonly HealthVerdict Receiving = new(
        HealthLevel.Unhealthy,
        "This node is catching up with the database. After a restore it also waits until a majority has the data: "
        + "see the leader's health.");

    /// <summary>The state of a member that has no problem.</summary>
    public static ServingState Current { get; } = new(ServingMode.Current);

    /// <inheritdoc cref="ReplicaView.Damage"/>
    public string? Damage { get; init; }

    /// <inheritdoc cref="ReplicaView.Stall"/>
    public Stall Stall { get; init; }

    /// <summary>Whether damage keeps the store from applying entries.</summary>
    public bool IsStalled => Stall != Stall.None;

    /// <summary>Whether the store may be read.</summary>
    public bool IsReadable => Mode is ServingMode.Current or ServingMode.Behind;

    /// <summary>Whether the application reads on other members.</summary>
    public bool Diverts => Mode is ServingMode.Behind or ServingMode.CatchingUp;

    /// <summary>The state after a change of the store or the replica; this instance if it is the same.</summary>
    /// <param name="store">The store.</param>
    /// <param name="view">The replica; null until the data directory is open.</param>
    /// <param name="restoresIfEmpty">Whether an empty cluster is restored from its archive.</param>
    public ServingState Next(StoreCondition store, ReplicaView? view, bool restoresIfEmpty)
    {
        ServingMode mode = (store, view) switch
        {
            (StoreCondition.Corrupt, _) => ServingMode.Corrupt,
            (_, { IsHeld: true }) => ServingMode.Held,
            (StoreCondition.Complete, { IsBehind: true }) => ServingMode.Behind,
            (StoreCondition.Complete, _) => ServingMode.Current,
            (_, { IsBehind: true }) => ServingMode.CatchingUp,

            // Reads return only once the store can serve them.
            _ => Diverts ? ServingMode.CatchingUp : ServingMode.Empty,
        };
        RestoreWait restore = (store, view) switch
        {
            (_, { MissingMajority: not null }) => RestoreWait.Majority,
            (StoreCondition.Incomplete, _) when restoresIfEmpty => RestoreWait.Data,
            _ => RestoreWait.None,
        };
        Stall stall = view?.Stall ?? Stall.None;
        return (mode, restore, view?.MissingMajority, view?.Damage, stall)
            == (Mode, Restore, WhyWritesWait, Damage, Stall)
            ? this
            : new ServingState(mode, restore, view?.MissingMajority) { Damage = view?.Damage, Stall = stall };
    }

    /// <summary>The error for a caller that needs the store while it is not readable.</summary>
    public RequestTimeoutException Refusal() => Mode == ServingMode.Held
        ? new RequestTimeoutException(
            "This node has not compared its database with the other nodes' yet, and cannot serve requests before. "
            + "Retry later or use another node.")
        : IsStalled ? StallRefusal()
        : WriteOutcomes.NotServing();

    /// <summary>The error for a call that a stalled store cannot serve.</summary>
    /// <remarks>
    /// The error "no leader" makes network clients try another member. They get it only if the leader still applies
    /// writes and the call is no maintenance. Otherwise the error names the damage.
    /// </remarks>
    public RequestTimeoutException StallRefusal(bool isMaintenance = false) =>
        new($"{Damage}") { NamesDamage = isMaintenance || Stall != Stall.LeftBehind };

    /// <summary>Fails a backup or other maintenance at once if the store is stalled.</summary>
    public void ThrowIfStalled()
    {
        if (IsStalled)
        {
            throw StallRefusal(isMaintenance: true);
        }
    }

    /// <summary>Adds this state to a node's health.</summary>
    public Readiness Judge(Readiness readiness, bool knowsLeader) => Restore switch
    {
        RestoreWait.Majority => readiness with
        {
            IfReadable = new(HealthLevel.Unhealthy, WhyWritesWait),
            IfNotReadable = new(HealthLevel.Unhealthy, WhyWritesWait),
        },

        // Without a leader, it may be waiting for nodes that an ordered rollout starts only after it is ready.
        RestoreWait.Data when knowsLeader => readiness with { IfNotReadable = Receiving },
        _ when IsStalled && knowsLeader => readiness with { IfNotReadable = new(HealthLevel.Unhealthy, null) },
        _ => readiness,
    };
}

/// <summary>The cases of a <see cref="ServingState"/>.</summary>
internal enum ServingMode
{
    /// <summary>The member stays out of Raft: it has yet to compare its database with others, or is retiring.</summary>
    Held,

    /// <summary>The store lacks data, and no other member is known to be far ahead.</summary>
    Empty,

    /// <summary>The store lacks data, and receives it from the leader.</summary>
    CatchingUp,

    /// <summary>The store is readable, but far behind the committed log.</summary>
    Behind,

    /// <summary>The store keeps up with the log.</summary>
    Current,

    /// <summary>The store was found corrupt, or is being replaced. Its results are not used.</summary>
    Corrupt,
}

/// <summary>What requests wait for during an automatic restore.</summary>
internal enum RestoreWait
{
    /// <summary>There is no such restore.</summary>
    None,

    /// <summary>The archive, or this member's copy of the data.</summary>
    Data,

    /// <summary>A majority's copies. Users' writes stay queued.</summary>
    Majority,
}

/// <summary>What is known of a member's store.</summary>
internal enum StoreCondition
{
    /// <summary>It is not open, is new, or lacks what callers saw before a rebuild.</summary>
    Incomplete,

    /// <summary>It holds a state of the cluster, if perhaps an old one.</summary>
    Complete,

    /// <summary>It must not be read any more.</summary>
    Corrupt,
}
