using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Whose commit has spent the sequence numbers of some writes, as far as the stored events show.</summary>
internal enum SpentBy
{
    /// <summary>The writer's earlier attempt: each write is stored whole, or was rejected in some attempt.</summary>
    OwnAttempt,

    /// <summary>The numbers have no events, and only an event holds its writer's id.</summary>
    Unknown,

    /// <summary>Another writer: a stored event is not part of a whole write of this one.</summary>
    WriterOfOtherEvents,

    /// <summary>Another writer: a write is missing that no attempt of this one has rejected.</summary>
    WriterThatSkippedAWrite,
}

/// <summary>
/// Decides what a commit with an unknown outcome has stored. The rules of a later attempt cannot tell, since they may
/// reject the earlier attempt's own events. Pure.
/// </summary>
internal static class EarlierAttempt
{
    /// <summary>Compares writes with the events that their sequence numbers have.</summary>
    /// <param name="spent">The writes. One that was rejected before the rules ran has no events.</param>
    /// <param name="found">The stored events by their sequence numbers.</param>
    /// <param name="wasRejected">Whether any attempt has rejected the write with an index.</param>
    public static SpentBy Judge(
        IReadOnlyList<AppendRequest> spent, IReadOnlyDictionary<long, StoredEvent> found, Func<int, bool> wasRejected)
    {
        if (found.Count == 0)
        {
            return SpentBy.Unknown;
        }

        if (found.Count != spent.Where(write => IsStored(write, found)).Sum(write => write.Events.Count))
        {
            return SpentBy.WriterOfOtherEvents;
        }

        if (spent.Where((write, index) => !IsStored(write, found) && !wasRejected(index)).Any())
        {
            return SpentBy.WriterThatSkippedAWrite;
        }

        return SpentBy.OwnAttempt;
    }

    /// <summary>Whether all events of a write are stored with its bytes.</summary>
    public static bool IsStored(AppendRequest write, IReadOnlyDictionary<long, StoredEvent> found) => write.Events.All(
        e => found.TryGetValue(e.SequenceNumber, out StoredEvent? stored)
            && stored.Data.Span.SequenceEqual(e.Data.Span));
}
