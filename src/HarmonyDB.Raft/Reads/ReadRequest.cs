namespace HarmonyDB.Raft;

/// <summary>A request for a read index.</summary>
/// <param name="RequestId">The id that the response carries.</param>
/// <param name="From">The member that forwarded it, or <see cref="MemberId.None"/> when it is local.</param>
/// <param name="WantsLease">Whether that member also asks for a read lease.</param>
internal readonly record struct ReadRequest(ulong RequestId, MemberId From, bool WantsLease = false);
