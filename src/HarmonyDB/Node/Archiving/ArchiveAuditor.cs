using HarmonyDB.Archive;
using HarmonyDB.Messages;

namespace HarmonyDB.Node;

/// <summary>
/// Checks by listing that the newest state can still be restored, and asks for a new base if objects are missing or
/// truncated. The leader does that at its start and hourly, and every member does for a named mark.
/// </summary>
/// <remarks>One call at a time.</remarks>
internal sealed class ArchiveAuditor(ArchiveSource source)
{
    private TimeSpan _nextAudit;

    public async Task StepAsync(bool isInCharge, CancellationToken token)
    {
        AppliedState state = source.Read();
        if (state is not { Record: { HasBase: true } record, Progress: { } progress })
        {
            return;
        }

        bool isAwaited = record.AuditedIndex < record.NamedIndex && record.NamedIndex <= progress.Through;
        if (!isAwaited && !(isInCharge && source.Node.Clock() >= _nextAudit))
        {
            return;
        }

        TimelineContent content = await ScanAsync(progress.TimelineId, token).ConfigureAwait(false);
        TimelineReader timeline = content.Reader;
        if (timeline.Problems.Find(problem => problem.Failure == ArchiveFailure.WrongKey) is { } unreadable)
        {
            throw unreadable;
        }

        bool isWhole = content.IsWholeThrough(progress.Chunk);
        if (!isWhole)
        {
            source.Log.ArchiveDegraded(
                $"{timeline.Problems.LastOrDefault()?.Message ?? "The newest base is incomplete."} Later writes cannot "
                + "be restored until a new base is uploaded. Check what changes objects, such as a lifecycle rule.");
        }

        MarkCommand result = isWhole ? new() { AuditedIndex = progress.Through } : new() { LostIndex = state.Index };
        await source.MarkAsync(result, token).ConfigureAwait(false);
        _nextAudit = source.Node.Clock() + (60 * source.SurveyInterval);
    }

    // Earlier timelines matter only until this one has a base of its own.
    private async Task<TimelineContent> ScanAsync(ulong timelineId, CancellationToken token)
    {
        Catalog catalog = await Catalog.ReadAsync(source.Objects, token).ConfigureAwait(false);
        TimelineRecord timeline = catalog.Find(timelineId)
            ?? throw ArchiveException.Damaged(ObjectNames.Catalogs, "lacks this cluster's timeline");
        TimelineContent own =
            await TimelineScan.RunAsync(new(source.Objects, timeline), null, token).ConfigureAwait(false);
        return own.NewestBaseIndex > 0 || timeline.Source is null
            ? own
            : (await ArchiveContent.ReadAsync(source.Objects, token).ConfigureAwait(false))[timeline.Number];
    }
}
