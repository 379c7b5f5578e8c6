using HarmonyDB.Client;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// What a watch has delivered. Members can feed it in turn or at once, without a gap or a repetition.
/// </summary>
/// <param name="request">The caller's request.</param>
internal sealed class WatchPosition(WatchRequest request)
{
    // The next event to deliver: its revision, and its number among the watch's events of that revision.
    private (long Revision, int Number) _next = (request.StartRevision, 0);
    private long _revision;
    private ulong? _clusterId;

    /// <summary>Whether a member has created the watch. Until then only one member may be asked at a time.</summary>
    public bool HasBegun => _clusterId is not null;

    /// <summary>The first revision that is not wholly delivered.</summary>
    public long ResumeFrom => _next.Revision;

    /// <summary>Begins to take responses from another member.</summary>
    public WatchCursor Resume() => new(request with { StartRevision = ResumeFrom, Progress = null });

    /// <summary>Takes a member's next response.</summary>
    /// <returns>What the caller gets of it; null for nothing.</returns>
    /// <exception cref="CompactedRevisionException">The member belongs to another cluster.</exception>
    public WatchResponse? Advance(WatchCursor member, WatchResponse response)
    {
        if (response.IsCreated && _clusterId is not null)
        {
            // A node that is not a member yet has no cluster id.
            if (_clusterId != 0 && _clusterId != response.Header.ClusterId)
            {
                throw new CompactedRevisionException("The cluster was restored from a snapshot. Read again.");
            }

            // A request for progress may have been lost with the last member.
            request.Progress?.Request();
            return null;
        }

        int repeated = 0;
        for (int i = 0; i < response.Events.Count; i++)
        {
            member.MoveTo(response.Events[i].Revision);
            repeated += member.Next.CompareTo(_next) < 0 ? 1 : 0;
            member.CountEvent();
        }

        member.MoveTo(response.ResumeFrom);
        _next = member.Next.CompareTo(_next) > 0 ? member.Next : _next;
        _clusterId = response.Header.ClusterId;
        _revision = Math.Max(_revision, Math.Min(response.Header.Revision, response.ResumeFrom - 1));
        if (response.IsProgress)
        {
            // This member may be behind another one. No notice comes between the fragments of a revision.
            return (request.ProgressNotify || request.Progress is not null) && _next.Number == 0
                ? response with { Header = response.Header with { Revision = _revision }, ResumeFrom = ResumeFrom }
                : null;
        }

        return repeated == 0 ? response
            : repeated == response.Events.Count ? null
            : response with { Events = [.. response.Events.Skip(repeated)] };
    }
}

/// <summary>How far one member has come with a watch.</summary>
/// <param name="request">The request for that member.</param>
internal sealed class WatchCursor(WatchRequest request)
{
    /// <summary>The request for that member.</summary>
    public WatchRequest Request => request;

    /// <summary>The revision of its next event at the earliest, and how many events of it the member sent.</summary>
    public (long Revision, int Number) Next { get; private set; } = (request.StartRevision, 0);

    /// <summary>The member has sent all events before this revision.</summary>
    public void MoveTo(long revision) => Next = revision > Next.Revision ? (revision, 0) : Next;

    /// <summary>The member has sent one more event of the current revision.</summary>
    public void CountEvent() => Next = (Next.Revision, Next.Number + 1);
}
