using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>
/// Deletes what no restore within the retention needs. It first records an expiry and deletes the manifests. Their data
/// goes a day later, so that running restores finish. Each step can be interrupted and repeated.
/// </summary>
/// <param name="objects">The archive.</param>
/// <param name="now">The time by the store's clock.</param>
/// <param name="retention">How far back every second stays restorable.</param>
/// <param name="token">Cancels it.</param>
internal sealed class ArchivePruner(
    ArchiveObjects objects, DateTimeOffset now, TimeSpan retention, CancellationToken token)
{
    private readonly DateTimeOffset _yesterday = now.AddDays(-1);
    private readonly DateTimeOffset _cutoff = now - retention;

    // The states that later timelines still build on.
    private readonly List<TimelineSource> _sources = [];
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

        DateTimeOffset now = (await objects.ProbeAsync(token).ConfigureAwait(false)).At;
        var pruner = new ArchivePruner(objects, now, retention, token);

        // Another database's timelines may be its only copy, as when empty volumes have taken its place.
        int database = archive.Catalog.DatabaseOf(current.Reader.Record);
        foreach (TimelineContent timeline in
            archive.Timelines.Where(each => archive.Catalog.DatabaseOf(each.Reader.Record) == database).Reverse())
        {
            await pruner.ExpireAsync(timeline, timeline.Number == current.Number).ConfigureAwait(false);
            await pruner.DeleteExpiredAsync(timeline).ConfigureAwait(false);
        }

        await pruner.DeleteAsync(ObjectNames.Scratch, left => left.CreatedAt < pruner._yesterday).ConfigureAwait(false);
        return pruner._deleted;
    }

    private async Task ExpireAsync(TimelineContent timeline, bool isCurrent)
    {
        int number = timeline.Number;

        // An operator has chosen a timeline that had expired as a whole.
        await DeleteAsync(
            ObjectNames.Expiries(number), all => isCurrent && ObjectNames.NumberOf(all.Name) == ulong.MaxValue)
            .ConfigureAwait(false);
        if (OldestNeeded(timeline, isCurrent) is not { } kept)
        {
            if (timeline.Ranges is [{ IsInherited: true }, ..])
            {
                _sources.Add(timeline.Reader.Record.Source);
            }

            return;
        }

        await objects.CreateAsync($"{ObjectNames.Expiries(number)}{kept.Index:d20}", kept, token).ConfigureAwait(false);
        await DeleteAsync(ObjectNames.Bases(number), manifest => ObjectNames.NumberOf(manifest.Name) < kept.Index)
            .ConfigureAwait(false);
    }

    // Null if nothing of the timeline can go.
    private BaseObject? OldestNeeded(TimelineContent timeline, bool isCurrent)
    {
        ulong? builtOn = _sources.Where(source => source.Timeline == timeline.Number)
            .Min(source => timeline.BaseOf(source.Index)?.Base.Index);
        if (builtOn is null && !isCurrent && timeline.LastChunk > 0 && timeline.ChangedAt <= _cutoff)
        {
            return new BaseObject { Index = ulong.MaxValue, FirstChunk = ulong.MaxValue };
        }

        return timeline.Ranges
            .LastOrDefault(range => !range.IsInherited && range.CreatedAt <= _cutoff && !(range.Base.Index > builtOn))
            ?.Base;
    }

    private async Task DeleteExpiredAsync(TimelineContent content)
    {
        (TimelineReader timeline, int number) = (content.Reader, content.Number);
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
            select part).ConfigureAwait(false);

        // In ascending order: an uploader that finds its last chunk can rely on all later ones.
        foreach (ListedChunk chunk in content.Chunks.Where(chunk => chunk.Number < due.FirstChunk))
        {
            if (!await TryDeleteAsync(ObjectNames.Chunk(number, chunk.Number), chunk.CreatedAt).ConfigureAwait(false))
            {
                return;
            }
        }

        await DeleteAsync(
            from mark in await timeline.MarksAsync(token).ConfigureAwait(false)
            where mark.Content.Index < due.Index
            select mark.Stored).ConfigureAwait(false);
        await DeleteAsync(
            ObjectNames.Expiries(number),
            expiry => ObjectNames.NumberOf(expiry.Name) < due.Index || due.Index == ulong.MaxValue)
            .ConfigureAwait(false);
    }

    private static string AttemptOf(ArchiveObject stored) =>
        string.Join('-', stored.Name.Split('/')[^1].Split('-').Take(2));

    private async Task DeleteAsync(string prefix, Func<ArchiveObject, bool> isExpired) => await DeleteAsync(
        (await objects.ListAsync(prefix, token).ConfigureAwait(false)).Where(isExpired)).ConfigureAwait(false);

    // Oldest first: if the store still protects one, it protects the rest too.
    private async Task DeleteAsync(IEnumerable<ArchiveObject> expired)
    {
        foreach (ArchiveObject stored in expired.OrderBy(stored => stored.CreatedAt))
        {
            if (!await TryDeleteAsync(stored.Name, stored.CreatedAt).ConfigureAwait(false))
            {
                return;
            }
        }
    }

    // An immutability policy may protect an object for as long as the retention. A later run then deletes it.
    private async Task<bool> TryDeleteAsync(string name, DateTimeOffset createdAt)
    {
        if (createdAt <= _cutoff)
        {
            await objects.DeleteAsync(name, token).ConfigureAwait(false);
        }
        else if (!await objects.TryDeleteAsync(name, token).ConfigureAwait(false))
        {
            return false;
        }

        _deleted++;
        return true;
    }
}
