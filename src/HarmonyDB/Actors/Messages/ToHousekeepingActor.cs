using Akka.Actor;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Actors;

/// <summary>
/// From RaftActor to HousekeepingActor: the state hash reports, of this member or others, in newly applied entries.
/// </summary>
internal sealed record HashesReported(IReadOnlyList<StateHashReport> Reports) : INoSerializationVerificationNeeded;

/// <summary>From a scan of the whole store: the hash of its content, and the hash that it has recorded.</summary>
internal sealed record ScanDone(ulong Index, StateHash Recorded, StateHash Computed)
    : INoSerializationVerificationNeeded;
