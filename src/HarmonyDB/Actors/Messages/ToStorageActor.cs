using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Actors;

/// <summary>
/// To StorageActor: run one step of defragmentation. The response is a <see cref="StoreDefragmented"/>.
/// </summary>
/// <param name="PagesMax">Most pages to move.</param>
/// <param name="IsFirst">Whether this is the first step.</param>
internal sealed record DefragmentStore(int PagesMax, bool IsFirst) : ILocalMessage;

/// <summary>From StorageActor: a step of defragmenting is done and durable.</summary>
/// <param name="Progress">The progress so far; null if the disk was too full and nothing changed.</param>
/// <param name="OlderDurable">The applied index of the older of the two checkpoints.</param>
internal sealed record StoreDefragmented(CompactionProgress? Progress, LogIndex OlderDurable) : ILocalMessage;

/// <summary>To StorageActor: run one step of repacking. The response is a <see cref="StoreRepacked"/>.</summary>
/// <param name="From">Where the last step has ended.</param>
internal sealed record RepackStore(RepackPosition From) : ILocalMessage;

/// <summary>From StorageActor: a step of repacking is done and durable.</summary>
/// <param name="Next">Where to continue; null if the disk was too full and nothing changed.</param>
/// <param name="GrownBytes">By how much the step has extended the store.</param>
internal sealed record StoreRepacked(RepackPosition? Next, long GrownBytes) : ILocalMessage;

/// <summary>
/// To StorageActor: subscribe the sender to changes. It gets a <see cref="RevisionApplied"/> at once, and whenever
/// there is unread history to release.
/// </summary>
/// <param name="Each">Whether it also gets one for each change that readers can see.</param>
internal sealed record ObserveRevisions(bool Each) : ILocalMessage;

/// <summary>From StorageActor: new changes are visible to readers.</summary>
internal sealed class RevisionApplied : ILocalMessage
{
    /// <summary>The one instance.</summary>
    public static readonly RevisionApplied Instance = new();

    private RevisionApplied()
    {
    }
}
