using HarmonyDB.Archive;
using HarmonyDB.Messages;

namespace HarmonyDB.Node;

/// <summary>Compares what this member has applied with what is uploaded, on the monotonic clock.</summary>
/// <remarks>One call at a time. Any thread may read the properties.</remarks>
internal sealed class UploadMonitor(ArchiveSource source, ArchiveClock clock)
{
    // For a point, and the commits of it and of its upload.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxLead = TimeSpan.FromMinutes(1);

    // The oldest state that this member saw and that is not uploaded yet.
    private (ulong Index, TimeSpan Since)? _missing;
    private TimeSpan _stalledSince;
    private TimeSpan _uploadedAt;

    /// <summary>The state that was observed last; null before the first.</summary>
    public AppliedState? State { get; private set; }

    /// <summary>Whether an upload has been due for so long that every member should try it.</summary>
    public bool IsStalled { get; private set; }

    /// <summary>Why recent writes cannot be restored, or not by time; null if they can.</summary>
    public string? Problem { get; private set; }

    /// <summary>The age of the newest restorable point; without one, the time since the node started.</summary>
    public TimeSpan Age
    {
        get
        {
            if (State is not { Record: { HasBase: true, Point: { } newest }, Progress.Point: { } uploaded })
            {
                return source.Node.Clock();
            }

            // It is at least as old as this member has known it, whatever the clocks say.
            TimeSpan known = source.Node.Clock() - _uploadedAt;
            TimeSpan byClock = newest.IsDated && clock.Problem is null ? clock.Read().Time - uploaded.At : known;
            return byClock > known ? byClock : known;
        }
    }

    public void Observe(AppliedState state)
    {
        TimeSpan now = source.Node.Clock();
        bool hasAdvanced = !Equals(state.Progress, State?.Progress);
        _uploadedAt = hasAdvanced ? now : _uploadedAt;
        _stalledSince = state.IsUploadDue && !hasAdvanced ? _stalledSince : now;
        if (_missing is null || state.Progress?.Through >= _missing.Value.Index)
        {
            _missing = state.IsUploadDue || state.HasUnarchivedWrites ? (state.Index, now) : null;
        }

        State = state;
        IsStalled = now - _stalledSince > source.Patience;
        Problem = state.Progress is { Point: { } uploaded } ? Judge(state, uploaded, now) : null;
    }

    private string? Judge(AppliedState state, RestorePoint uploaded, TimeSpan now)
    {
        if (now - _missing?.Since > source.Patience + Margin)
        {
            return $"The archive lags: it ends at index {state.Progress!.Through} of {state.Index}, at "
                + $"{ArchiveRange.Format(uploaded.At)}. See the leader's health, and check that it has the archive in "
                + "its settings.";
        }

        if (state.Record.Point is not { IsDated: true } newest)
        {
            return ArchiveContent.UndatedProblem;
        }

        return uploaded.At - newest.At > MaxLead
            ? $"A clock was ahead, so writes until {ArchiveRange.Format(uploaded.At)} cannot be restored from the "
                + "archive by time. To end that now, begin a new timeline: harmony archive choose URL --cluster-id "
                + $"{source.Node.View.Identity.ClusterId:x16}."
            : null;
    }
}
