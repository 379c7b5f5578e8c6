using HarmonyDB.Archive;
using HarmonyDB.Messages;
using static HarmonyDB.Messages.TimelineRecord.Types;

namespace HarmonyDB.Node;

/// <summary>Finds the timeline that this cluster may write to. The leader begins one where that is allowed.</summary>
/// <remarks>One call at a time. Any thread may read the properties.</remarks>
internal sealed class TimelineKeeper(ArchiveSource source)
{
    private TimeSpan _nextSurvey;
    private (ulong? TimelineId, bool IsLeader) _surveyedAs;
    private bool _isProbed;

    /// <summary>The timeline, as a new object after each reading of the catalog; null if there is none.</summary>
    public TimelineRecord? Timeline { get; private set; }

    /// <summary>Whether the archive belongs to another cluster.</summary>
    public bool IsExcluded { get; private set; }

    /// <summary>What an operator must decide; null if nothing.</summary>
    public string? Problem { get; private set; }

    private ulong ClusterId => source.Node.View.Identity.ClusterId;

    /// <summary>Makes the next call read the catalog.</summary>
    public void Invalidate() => _nextSurvey = TimeSpan.Zero;

    /// <summary>Reads the catalog if that is due, and takes the next step towards a timeline.</summary>
    public async Task SurveyAsync(AppliedState state, CancellationToken token)
    {
        (ArchiveProgress? progress, bool isLeader) = (state.Progress, source.Node.View.IsLeader);
        if (source.Node.Clock() < _nextSurvey && _surveyedAs == (progress?.TimelineId, isLeader))
        {
            return;
        }

        Catalog catalog = await Catalog.ReadAsync(source.Objects, token).ConfigureAwait(false);
        TimelineRecord? own = catalog.Find(progress?.TimelineId ?? 0);
        TimelineRecord? granted = await FindGrantAsync(catalog, own, token).ConfigureAwait(false);
        IsExcluded = granted is null && catalog.Current is not null
            && (own is { State: State.Rejected } || catalog.Timelines.All(timeline => timeline.ClusterId != ClusterId));
        if (!IsExcluded && !_isProbed)
        {
            await source.Objects.ProbeAsync(token).ConfigureAwait(false);
            _isProbed = true;
        }

        Timeline = own is { State: State.Current or State.Forked } ? own : null;
        Problem = Describe(catalog, own, progress);
        _surveyedAs = (progress?.TimelineId, isLeader);
        bool isSettled = IsExcluded || Timeline is not null;
        _nextSurvey = source.Node.Clock() + (isSettled ? source.SurveyInterval : source.Options.UploadInterval / 5);
        if (isSettled || !isLeader)
        {
            return;
        }

        Invalidate();
        if (granted is null && own is null && progress is { Chunk: 0 })
        {
            uint restores = source.Node.View.Configuration?.Lineage.Restores ?? 0;
            await catalog.AddAsync(progress, restores, token).ConfigureAwait(false);
            return;
        }

        string? loss = granted is not null || progress is null ? null
            : own is null ? "The archive no longer has this cluster's timeline."
            : "Another cluster has taken over the archive while this one runs.";
        await BeginAsync(state, isFork: true, loss, token, granted?.Id).ConfigureAwait(false);
    }

    /// <summary>
    /// Commits that the cluster goes on in another timeline, unless it has changed timelines meanwhile.
    /// </summary>
    /// <param name="state">The state that it begins after.</param>
    /// <param name="isFork">False only if no other cluster has written to the present timeline.</param>
    /// <param name="loss">What went wrong, for the log; null if nothing.</param>
    /// <param name="token">Cancels it.</param>
    /// <param name="id">The timeline, if the catalog has it already.</param>
    public Task BeginAsync(AppliedState state, bool isFork, string? loss, CancellationToken token, ulong? id = null)
    {
        if (loss is not null)
        {
            source.Log.ArchiveTimelineEnded(loss);
        }

        var next = new ArchiveProgress
        {
            ClusterId = ClusterId,
            TimelineId = id ?? ArchiveObjects.NewId(),
            ParentId = state.Record.Progress?.TimelineId ?? 0,
            IsFork = isFork,
            Through = state.Index,
        };
        return source.MarkAsync(new MarkCommand { Progress = next, Flush = true }, token);
    }

    private async Task<TimelineRecord?> FindGrantAsync(Catalog catalog, TimelineRecord? own, CancellationToken token) =>
        catalog.Current is { Origin: Origin.Takeover } current && current.ClusterId == ClusterId
        && current.Id != own?.Id
        && !await source.Objects.AnyAsync(ObjectNames.Chunks(current.Number), token).ConfigureAwait(false)
            ? current
            : null;

    private string? Describe(Catalog catalog, TimelineRecord? own, ArchiveProgress? progress) =>
        IsExcluded
            ? "This cluster writes nothing to the archive, which belongs to another. Give it an archive of its own. "
                + "Or, if it replaces that cluster: harmony archive choose URL "
                + (own is null ? $"--cluster-id {ClusterId:x16}." : $"--timeline {own.Number}.")
        : own is null && progress is { Chunk: > 0 }
            ? "This member's archive lacks the cluster's timeline. All members must use the same bucket or directory."
        : catalog.Conflict is { } conflict ? $"{conflict} This cluster writes timeline {own?.Number}."
        : null;
}
