using Akka.Actor;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Actors;

/// <summary>
/// From RaftActor to HousekeepingActor: entries are applied, and these of them say what the state hashes to, here or on
/// another member.
/// </summary>
internal sealed record HashesReported(IReadOnlyList<StateHashReport> Reports) : INoSerializationVerificationNeeded;
