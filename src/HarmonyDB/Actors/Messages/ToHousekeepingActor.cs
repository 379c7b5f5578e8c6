using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Actors;

/// <summary>
/// From RaftActor to HousekeepingActor: the state hash reports, of this member or others, in newly applied entries.
/// </summary>
internal sealed record HashesReported(IReadOnlyList<StateHashReport> Reports) : ILocalMessage;

/// <summary>From a scan of the whole store: the hash of its content, and the hash that it has recorded.</summary>
internal sealed record ScanDone(ulong Index, StateHash Recorded, StateHash Computed) : ILocalMessage;

/// <summary>From SnapshotActor: another member has refused a snapshot, so the store is scanned at any size.</summary>
internal sealed record ScanStore : ILocalMessage;
