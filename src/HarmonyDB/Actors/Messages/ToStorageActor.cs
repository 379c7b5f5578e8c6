using Akka.Actor;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Actors;

/// <summary>
/// To StorageActor: make the store's file a little shorter. Answered with <see cref="StoreDefragmented"/>.
/// </summary>
/// <param name="PagesMax">Most pages to move.</param>
/// <param name="IsFirst">Whether defragmenting begins with it.</param>
internal sealed record DefragmentStore(int PagesMax, bool IsFirst) : INoSerializationVerificationNeeded;

/// <summary>From StorageActor: a step of defragmenting is done and durable.</summary>
/// <param name="Progress">How far it has come; null when the disk was too full for it, and nothing has changed.</param>
internal sealed record StoreDefragmented(CompactionProgress? Progress) : INoSerializationVerificationNeeded;

/// <summary>
/// To StorageActor, from one that wants to hear of every change that readers can see. Answered with
/// <see cref="RevisionApplied"/>, again and again.
/// </summary>
internal sealed class ObserveRevisions : INoSerializationVerificationNeeded
{
    /// <summary>The one instance.</summary>
    public static readonly ObserveRevisions Instance = new();

    private ObserveRevisions()
    {
    }
}

/// <summary>From StorageActor: readers see more than before.</summary>
internal sealed class RevisionApplied : INoSerializationVerificationNeeded
{
    /// <summary>The one instance.</summary>
    public static readonly RevisionApplied Instance = new();

    private RevisionApplied()
    {
    }
}
