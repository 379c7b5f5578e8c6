using HarmonyDB.Archive;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>Uploads a base when the timeline needs one: from a follower, if there is one that can.</summary>
/// <remarks>One call of <see cref="StepAsync"/> at a time. The rest is thread-safe.</remarks>
internal sealed class BaseScheduler(ArchiveSource source, TimelineKeeper timelines, ArchiveClock clock)
{
    private const long MinLogBytes = 1L << 30;

    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(7);

    private (ulong TimelineId, bool HasBase) _surveyedAs;
    private TimeSpan _nextSurvey;
    private TaskCompletionSource<BaseObject>? _requested;

    // While a base is due: the number of parts in the timeline, and since when it has not changed.
    private (int Parts, TimeSpan Since)? _waiting;

    /// <summary>The oldest base of the timeline that was read last; null without one.</summary>
    public BaseObject? Oldest { get; private set; }

    /// <summary>
    /// Requests the upload of a base at the next step. Callers that arrive before it begins share that upload.
    /// </summary>
    public Task<BaseObject> RequestAsync()
    {
        var request = new TaskCompletionSource<BaseObject>(TaskCreationOptions.RunContinuationsAsynchronously);
        return (Interlocked.CompareExchange(ref _requested, request, null) ?? request).Task;
    }

    /// <summary>Reads the manifests if that is due, and uploads a base if it is this member's turn.</summary>
    public async Task StepAsync(CancellationToken token)
    {
        if (Interlocked.Exchange(ref _requested, null) is { } request)
        {
            Task<BaseObject> upload = UploadNowAsync(token);
            await ((Task)upload).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            request.SetFromTask(upload);
        }

        AppliedState state = source.Read();
        if (state.Progress is not { Point: not null } progress
            || timelines.Timeline is not { } timeline || timeline.Id != progress.TimelineId
            || (source.Node.Clock() < _nextSurvey && _surveyedAs == (timeline.Id, state.Record.HasBase)))
        {
            return;
        }

        var bases = await new TimelineReader(source.Objects, timeline).BasesAsync(token).ConfigureAwait(false);
        bases.RemoveAll(found => found.Content.Index < state.Record.LostIndex);
        Oldest = bases is [var first, ..]
            ? first.Content
            : await InheritAsync(timeline, state, token).ConfigureAwait(false);
        if (Oldest is not null && !state.Record.HasBase)
        {
            var based = new MarkCommand { BasedTimelineId = timeline.Id, BaseIndex = Oldest.Index };
            await source.MarkAsync(based, token).ConfigureAwait(false);
        }

        _surveyedAs = (timeline.Id, state.Record.HasBase);
        if (bases is [.., var newest] && !IsOutdated(newest.Content, newest.Stored.CreatedAt, progress))
        {
            _nextSurvey = source.Node.Clock() + source.SurveyInterval;
            _waiting = null;
        }
        else if (await HasTurnAsync(timeline, token).ConfigureAwait(false))
        {
            _nextSurvey = TimeSpan.Zero;
            await new BaseUpload(source, timeline).RunAsync(token).ConfigureAwait(false);
        }
        else
        {
            _nextSurvey = source.Node.Clock() + source.Options.UploadInterval;
        }
    }

    private async Task<BaseObject> UploadNowAsync(CancellationToken token)
    {
        await source.CatchUpAsync(token).ConfigureAwait(false);
        _nextSurvey = TimeSpan.Zero;
        BaseObject? manifest = timelines.Timeline is { } timeline
            ? await new BaseUpload(source, timeline).RunAsync(token).ConfigureAwait(false)
            : null;
        return manifest ?? throw new ArchiveException(
            ArchiveFailure.Conflict, "The cluster has changed its timeline, or this member its store. Try again.");
    }

    // The source's state, if it can stand in for a base. It is looked up once; the audits check it after that.
    private async Task<BaseObject?> InheritAsync(TimelineRecord timeline, AppliedState state, CancellationToken token)
    {
        if (timeline.Source is null || timeline.Source.StartIndex < state.Record.LostIndex)
        {
            return null;
        }

        if (_surveyedAs.TimelineId == timeline.Id)
        {
            return Oldest is { Parts: 0 } ? Oldest : null;
        }

        ArchiveContent archive = await ArchiveContent.ReadAsync(source.Objects, token).ConfigureAwait(false);
        return archive[timeline.Number].Ranges is [var range, ..] ? range.Base : null;
    }

    // By the store's clock, as pruning judges.
    private bool IsOutdated(BaseObject newest, DateTimeOffset createdAt, ArchiveProgress progress) =>
        clock.StoreNow - createdAt >= (source.Options.Retention < MaxAge ? source.Options.Retention : MaxAge)
        || (long)progress.LogBytes - (long)newest.LogBytes
            > Math.Max(MinLogBytes, source.Node.Files.MeasureSpace().UsedBytes / 4);

    // Members take turns, the leader last. Each waits while another's parts keep arriving.
    private async Task<bool> HasTurnAsync(TimelineRecord timeline, CancellationToken token)
    {
        int parts =
            (await source.Objects.ListAsync(ObjectNames.Parts(timeline.Number), token).ConfigureAwait(false)).Count;
        _waiting = _waiting?.Parts == parts ? _waiting : (parts, source.Node.Clock());
        ReplicaView view = source.Node.View;
        int turn = view.Configuration!.Members
            .OrderBy(member => (member.IsLearner, member.Id == view.Leader))
            .TakeWhile(member => member.Id.Value != view.Identity.MemberId)
            .Count();
        return !view.Leader.IsNone && source.Node.Clock() - _waiting!.Value.Since >= turn * source.Patience;
    }
}
