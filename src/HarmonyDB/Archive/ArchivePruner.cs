using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>
/// Deletes what no restore within the retention needs. It first records an expiry and deletes the manifests. Their data
/// goes a day later, so that running restores finish. Each step can be interrupted and repeated.
/// </summary>
/// <param name="objects">The archive.</param>
/// <param name="now">The time by the store's clock.</param>
/// <param name="token">Cancels it.</param>
internal sealed class ArchivePruner(ArchiveObjects objects, DateTimeOffset now, CancellationToken token)
{
    private readonly DateTimeOffset _yesterday = now.AddDays(-1);
    private int _deleted;

    /// <returns>The number of deleted objects.</returns>
    public static async Task<int> RunAsync(ArchiveObjects objects, TimeSpan retention, CancellationToken token)
    {
        ArchiveContent archive = await ArchiveContent.ReadAsync(objects, token).ConfigureAwait(false);

        // Until the current timeline can be restored, the older ones are all that there is.
        if (archive.Select(null) is not [{ Complete: not null } current, ..])
        {
            return 0;
        }

        DateTimeOffset now = await objects.ProbeAsync(token).ConfigureAwait(false);
        var pruner = new ArchivePruner(objects, now, token);
        foreach (TimelineContent timeline in archive.Timelines)
        {
            await pruner.ExpireAsync(timeline, now - retention, timeline == current).ConfigureAwait(false);
            await pruner.DeleteExpiredAsync(timeline.Reader).ConfigureAwait(false);
        }

        await pruner.DeleteAsync(ObjectNames.Scratch, left => left.CreatedAt < pruner._yesterday).ConfigureAwait(false);
        return pruner._deleted;
    }

    private async Task ExpireAsync(TimelineContent timeline, DateTimeOffset cutoff, bool isCurrent)
    {
        int number = timeline.Reader.Number;

        // An operator has chosen a timeline that had expired as a whole.
        await DeleteAsync(
            ObjectNames.Expiries(number), all => isCurrent && ObjectNames.NumberOf(all.Name) == ulong.MaxValue)
            .ConfigureAwait(false);
        BaseObject? kept = !isCurrent && timeline.LastChunk > 0 && timeline.ChangedAt <= cutoff
            ? new BaseObject { Index = ulong.MaxValue, FirstChunk = ulong.MaxValue }
            : timeline.Ranges.LastOrDefault(range => range.CreatedAt <= cutoff)?.Base;
        if (kept is null)
        {
            return;
        }

        if (!await timeline.Reader.HasAllPartsAsync(kept, token).ConfigureAwait(false))
        {
            throw ArchiveException.Damaged(ObjectNames.Base(number, kept), "lacks a part, so older bases are kept");
        }

        await objects.CreateAsync($"{ObjectNames.Expiries(number)}{kept.Index:d20}", kept, token).ConfigureAwait(false);
        await DeleteAsync(ObjectNames.Bases(number), manifest => ObjectNames.NumberOf(manifest.Name) < kept.Index)
            .ConfigureAwait(false);
    }

    private async Task DeleteExpiredAsync(TimelineReader timeline)
    {
        int number = timeline.Number;
        var expiries = await timeline.ReadAllAsync(ObjectNames.Expiries(number), BaseObject.Parser, token)
            .ConfigureAwait(false);
        BaseObject due = expiries.LastOrDefault(e => e.Stored.CreatedAt < _yesterday).Content ?? new BaseObject();
        ulong announced = expiries.LastOrDefault().Content?.Index ?? 0;
        List<ArchiveObject> manifests = await objects.ListAsync(ObjectNames.Bases(number), token).ConfigureAwait(false);

        // The expiry was interrupted, and the retention has grown since.
        if (manifests.Any(manifest => ObjectNames.NumberOf(manifest.Name) < due.Index))
        {
            return;
        }

        List<ArchiveObject> parts = await objects.ListAsync(ObjectNames.Parts(number), token).ConfigureAwait(false);
        await DeleteAsync(
            from attempt in parts.GroupBy(AttemptOf)
            let index = ObjectNames.NumberOf(attempt.Key)
            let isAbandoned = index >= announced && attempt.All(part => part.CreatedAt < _yesterday)
                && manifests.All(manifest => AttemptOf(manifest) != attempt.Key)
            where index < due.Index || isAbandoned
            from part in attempt
            select part.Name).ConfigureAwait(false);

        // In ascending order: an uploader that finds its last chunk can rely on all later ones.
        await DeleteAsync(
            from chunk in await timeline.ListChunksAsync(token).ConfigureAwait(false)
            where chunk.Number < due.FirstChunk
            select ObjectNames.Chunk(number, chunk.Number)).ConfigureAwait(false);
        await DeleteAsync(
            from mark in await timeline.MarksAsync(token).ConfigureAwait(false)
            where mark.Content.Index < due.Index
            select mark.Stored.Name).ConfigureAwait(false);
        await DeleteAsync(
            ObjectNames.Expiries(number),
            expiry => ObjectNames.NumberOf(expiry.Name) < due.Index || due.Index == ulong.MaxValue)
            .ConfigureAwait(false);
    }

    private static string AttemptOf(ArchiveObject stored) =>
        string.Join('-', stored.Name.Split('/')[^1].Split('-').Take(2));

    private async Task DeleteAsync(string prefix, Func<ArchiveObject, bool> isExpired) => await DeleteAsync(
        (await objects.ListAsync(prefix, token).ConfigureAwait(false)).Where(isExpired).Select(stored => stored.Name))
        .ConfigureAwait(false);

    private async Task DeleteAsync(IEnumerable<string> names)
    {
        foreach (string name in names)
        {
            await objects.DeleteAsync(name, token).ConfigureAwait(false);
            _deleted++;
        }
    }
}
