using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Turns an uninitialized directory into a member. A founder writes the first entry itself. A node that joins later
/// gets all entries, or a snapshot, from the leader. In both cases the log is durable before the identity file, and the
/// identity file before the member sends anything. Pure.
/// </summary>
internal static class InitialMembership
{
    /// <summary>
    /// The number of the append that initializes the directory. It precedes all numbers that the core assigns.
    /// </summary>
    public const ulong AppendNumber = 0;

    private static readonly LogIndex FirstIndex = new(1);

    // The first entry is committed by definition: every member agreed to it by being listed in it.
    private static readonly HardState FoundingHardState = new(new Term(1), MemberId.None, FirstIndex);

    // A joining member has no entry yet. The term distinguishes it from a member that lost its log.
    private static readonly HardState JoiningHardState = new(new Term(1), MemberId.None, default);

    /// <summary>Whether the response carries the cluster's initial configuration.</summary>
    public static bool Founds(HelloResponse response) => response.ConfigurationIndex == FirstIndex;

    /// <summary>The first append.</summary>
    public static AppendEffect Append(HelloResponse response) => Founds(response)
        ? new AppendEffect(
            AppendNumber,
            FoundingHardState,
            [new Entry(FirstIndex, new Term(1), EntryKind.Configuration, response.Configuration!.ToPayload())],
            MustFlush: true)
        : new AppendEffect(AppendNumber, JoiningHardState, [], MustFlush: true);

    /// <summary>The member's initial state.</summary>
    public static ReplicaRestore Restore(NodeIdentity identity, HelloResponse response) => Founds(response)
        ? new ReplicaRestore(
            identity, response.Configuration, FirstIndex, FoundingHardState, FirstIndex, FirstIndex,
            [(FirstIndex, new Term(1))], default)
        : new ReplicaRestore(identity, null, default, JoiningHardState, FirstIndex, default, [], default);
}
