using HarmonyDB.Client;

namespace HarmonyDB.Dataless;

/// <summary>What a watch has delivered, so that another member can continue it without a gap or a repetition.</summary>
/// <param name="request">The caller's request.</param>
internal sealed class WatchPosition(WatchRequest request)
{
    private long _resumeFrom = request.StartRevision;
    private long _revision;
    private ulong? _clusterId;

    // Of the revision at _resumeFrom: the events that were delivered, and those that the member will send again.
    private int _delivered;
    private int _repeated;

    /// <summary>Whether the watch was resumed after it had begun.</summary>
    public bool HasMoved { get; private set; }

    /// <summary>The request for the next member.</summary>
    public WatchRequest Resume()
    {
        (_repeated, HasMoved) = (_delivered, _clusterId is not null);
        return request with { StartRevision = _resumeFrom, Progress = null };
    }

    /// <summary>Takes the member's next response.</summary>
    /// <returns>What the caller gets of it; null for nothing.</returns>
    /// <exception cref="CompactedRevisionException">The member belongs to another cluster.</exception>
    public WatchResponse? Advance(WatchResponse response)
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

        int skipped = Math.Min(_repeated, response.Events.Count);
        WatchResponse fresh = skipped == 0 ? response : response with { Events = [.. response.Events.Skip(skipped)] };
        _delivered = response.ResumeFrom == _resumeFrom ? _delivered : 0;
        for (int i = fresh.Events.Count - 1; i >= 0 && fresh.Events[i].Revision == response.ResumeFrom; i--)
        {
            _delivered++;
        }

        (_resumeFrom, _clusterId, _repeated) = (response.ResumeFrom, response.Header.ClusterId, _repeated - skipped);
        _revision = Math.Max(_revision, Math.Min(response.Header.Revision, _resumeFrom - 1));
        if (!response.IsProgress)
        {
            return response.IsCreated || fresh.Events.Count > 0 ? fresh : null;
        }

        // This member may be behind the last one.
        return request.ProgressNotify || request.Progress is not null
            ? response with { Header = response.Header with { Revision = _revision } }
            : null;
    }
}
