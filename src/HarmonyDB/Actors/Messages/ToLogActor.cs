using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Actors;

/// <summary>To LogActor: read applied entries. The <see cref="LogRangeRead"/> is empty if the first is gone.</summary>
internal sealed record ReadKeptEntries(LogRead Request) : ILocalMessage;

/// <summary>To LogActor: stop retaining the entries so far. The response is false if the disk is too full.</summary>
internal sealed record ReleaseLog : ILocalMessage;
