namespace HarmonyDB.Client;

/// <summary>A watch's response: events, or a progress notice.</summary>
/// <param name="Header">
/// Where and when. Every event of the watch up to its revision has been delivered with this response, except for what a
/// fragment leaves to the next ones.
/// </param>
/// <param name="Events">In the order in which they happened; none when it says only how far the watch is.</param>
public sealed record WatchResponse(ResponseHeader Header, IReadOnlyList<WatchEvent> Events)
{
    /// <summary>
    /// Whether the watch begins with it: events after its revision will come by themselves, those before from the
    /// history.
    /// </summary>
    public bool IsCreated { get; init; }

    /// <summary>
    /// Whether more events of its revision follow in the next response: the change was too large for one. Otherwise a
    /// revision is never divided.
    /// </summary>
    public bool IsFragment { get; init; }

    /// <summary>
    /// The <see cref="WatchRequest.StartRevision"/> from which a new watch, on any node, resumes after this response
    /// without a gap. After a fragment it is the fragment's own revision, which is then delivered again in full.
    /// </summary>
    public long ResumeFrom { get; init; }

    /// <summary>Whether it says only how far the watch is.</summary>
    public bool IsProgress => Events.Count == 0 && !IsCreated;
}

/// <summary>A change of a key.</summary>
/// <param name="Type">What happened.</param>
/// <param name="KeyValue">The key as it is after it; of a delete only key and mod revision.</param>
/// <param name="Previous">The key before the change; null if it was not requested or did not exist.</param>
public sealed record WatchEvent(WatchEventType Type, KeyValue KeyValue, KeyValue? Previous)
{
    /// <summary>When it happened.</summary>
    public long Revision => KeyValue.ModRevision;
}

/// <summary>What happened to a key.</summary>
public enum WatchEventType
{
    /// <summary>A value was stored.</summary>
    Put,

    /// <summary>It was deleted, by a request or with its lease.</summary>
    Delete,
}
