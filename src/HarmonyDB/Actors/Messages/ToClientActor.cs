using Akka.Actor;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Actors;

/// <summary>
/// From LeaseActor to ClientActor: put this batch in the log if this node still leads in this term, and never hand it
/// to another leader. Answered with <see cref="ForwardedBatchAnswer"/>.
/// </summary>
internal sealed record ProposeInTerm(Term Term, ulong BatchId, ReadOnlyMemory<byte> Payload)
    : INoSerializationVerificationNeeded;
