using HarmonyDB.Archive;
using HarmonyDB.Messages;

namespace HarmonyDB.Node;

/// <summary>
/// Checks by listing that the newest state can still be restored, and asks for a new base if objects are missing. The
/// leader does that at its start and hourly, and every member does for a named mark.
/// </summary>
/// <remarks>One call at a time.</remarks>
internal sealed class ArchiveAuditor(ArchiveSource source)
{
    private TimeSpan _nextAudit;

    public async Task StepAsync(CancellationToken token)
    {
        AppliedState state = source.Read();
        if (state is not { Record: { HasBase: true } record, Progress: { } progress })
        {
            return;
        }

        bool isAwaited = record.AuditedIndex < record.NamedIndex && record.NamedIndex <= progress.Through;
        if (!isAwaited && !(source.Node.View.IsLeader && source.Node.Clock() >= _nextAudit))
        {
            return;
        }

        Catalog catalog = await Catalog.ReadAsync(source.Objects, token).ConfigureAwait(false);
        var timeline = new TimelineReader(source.Objects, catalog.Find(progress.TimelineId)
            ?? throw ArchiveException.Damaged(ObjectNames.Catalogs, "lacks this cluster's timeline"));
        TimelineContent content = await timeline.ScanAsync(token).ConfigureAwait(false);
        if (timeline.Problems.Find(problem => problem.Failure == ArchiveFailure.WrongKey) is { } unreadable)
        {
            throw unreadable;
        }

        bool isWhole = content.Ranges is [.., var newest] && newest.LastChunk >= progress.Chunk
            && await timeline.HasAllPartsAsync(newest.Base, token).ConfigureAwait(false);
        if (!isWhole)
        {
            source.Log.ArchiveDegraded(
                $"{timeline.Problems.LastOrDefault()?.Message ?? "The newest base is incomplete."} Later writes cannot "
                + "be restored until a new base is uploaded. Check what deletes objects, such as a lifecycle rule.");
        }

        MarkCommand result = isWhole ? new() { AuditedIndex = progress.Through } : new() { LostIndex = state.Index };
        await source.MarkAsync(result, token).ConfigureAwait(false);
        _nextAudit = source.Node.Clock() + (60 * source.SurveyInterval);
    }
}
