using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Actors;

/// <summary>
/// From LeaseActor to ClientActor: propose this batch if this node still leads in this term, and never forward it to
/// another leader. The response is a <see cref="ForwardedBatchResponse"/>.
/// </summary>
internal sealed record ProposeInTerm(Term Term, ulong BatchId, ReadOnlyMemory<byte> Payload) : ILocalMessage;
