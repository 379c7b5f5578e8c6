using Akka.Actor;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Actors;

/// <summary>
/// From RaftActor to HousekeepingActor: entries are applied, and these of them say what the state hashes to, here or on
/// another member.
/// </summary>
internal sealed record HashesReported(IReadOnlyList<StateHashReport> Reports) : INoSerializationVerificationNeeded;

/// <summary>From a scan of the whole store: the hash of its content, and the hash that it has recorded.</summary>
internal sealed record ScanDone(ulong Index, StateHash Recorded, StateHash Computed)
    : INoSerializationVerificationNeeded;
