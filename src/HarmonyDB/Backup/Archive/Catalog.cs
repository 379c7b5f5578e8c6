using HarmonyDB.Messages;
using static HarmonyDB.Messages.TimelineRecord.Types;

namespace HarmonyDB.Archive;

/// <summary>
/// One version of an archive's list of timelines. A change creates the next version, so of two concurrent changes one
/// fails. Immutable.
/// </summary>
internal sealed class Catalog(ArchiveObjects objects, ulong version, CatalogObject content)
{
    /// <summary>When this version was written, by the store's clock.</summary>
    public DateTimeOffset ChangedAt { get; private init; }

    public IReadOnlyList<TimelineRecord> Timelines => content.Timelines;

    /// <summary>The timeline that a restore uses by default; null in an empty archive.</summary>
    public TimelineRecord? Current => Timelines.FirstOrDefault(timeline => timeline.State == State.Current);

    /// <summary>Describes the timelines that compete, with the remedy; null if none do.</summary>
    public string? Conflict => Timelines.Any(timeline => timeline.State == State.Forked)
        ? "The archive has forked: timelines "
            + string.Join(" and ", Timelines.Where(timeline => timeline.IsLive).Select(timeline => timeline.Number))
            + " hold different histories, as after cloning or reverting volumes. Pruning and automatic restores are "
            + "suspended. Choose production's: harmony archive choose URL --timeline N."
        : null;

    /// <summary>
    /// A restored cluster must count more restores than any before it, or a leftover could outrank it.
    /// </summary>
    public uint Restores => Timelines.Select(timeline => timeline.Restores).DefaultIfEmpty().Max();

    /// <summary>Reads the newest version.</summary>
    public static async Task<Catalog> ReadAsync(ArchiveObjects objects, CancellationToken token)
    {
        List<ArchiveObject> versions = await objects.ListAsync(ObjectNames.Catalogs, token).ConfigureAwait(false);
        if (versions is not [.., var newest])
        {
            return new Catalog(objects, 0, new CatalogObject());
        }

        try
        {
            CatalogObject read =
                await objects.ReadAsync(newest.Name, CatalogObject.Parser, token).ConfigureAwait(false);
            return new Catalog(objects, ObjectNames.NumberOf(newest.Name), read) { ChangedAt = newest.CreatedAt };
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged && versions.Count > 1)
        {
            throw new ArchiveException(
                e.Failure,
                $"{e.Message} If you have no copy, move it away. The version before it then counts, so check that the "
                + "right timeline is current.",
                e);
        }
    }

    /// <summary>Checks that no newer version was deleted, as a bucket's expiry rule could do.</summary>
    public async Task CheckIsCompleteAsync(CancellationToken token)
    {
        List<ArchiveObject> unknown = await objects.ListAsync(
            version == 0 ? "" : $"{Timelines.Count + 1}/",
            all => all.Where(found => found.Name.Split('/') is [_, "log" or "base" or "part", _]).Take(1),
            token).ConfigureAwait(false);
        if (unknown is [var orphan])
        {
            // It may have been created since this version was read.
            string next = ObjectNames.Catalog(version + 1);
            if (!await objects.ExistsAsync(next, token).ConfigureAwait(false))
            {
                throw ArchiveException.Damaged(
                    next, $"is missing, although {orphan.Name} exists. Put it back, or begin in an empty archive");
            }
        }
    }

    public TimelineRecord? Find(ulong id) => Timelines.FirstOrDefault(timeline => timeline.Id == id);

    /// <exception cref="ArchiveException">There is no such timeline.</exception>
    public TimelineRecord Numbered(int number) => Timelines.ElementAtOrDefault(number - 1)
        ?? throw new ArchiveException(
            ArchiveFailure.NotRestorable, $"The archive has no timeline {number}: it has {Timelines.Count}.");

    /// <summary>The current timeline and those that it follows, newest first.</summary>
    public IEnumerable<TimelineRecord> History() => HistoryOf(Current);

    /// <summary>A timeline and those that it follows, newest first.</summary>
    public IEnumerable<TimelineRecord> HistoryOf(TimelineRecord? last)
    {
        for (TimelineRecord? next = last; next is not null; next = Timelines.ElementAtOrDefault(next.Follows - 1))
        {
            yield return next;
        }
    }

    /// <summary>Adds a cluster's next timeline.</summary>
    /// <param name="progress">The timeline, as the cluster has committed it.</param>
    /// <param name="restores">Of the cluster's lineage.</param>
    /// <param name="follows">The timeline whose place it takes; null for a fork, and in an empty archive.</param>
    /// <param name="source">The state that it begins from; null if the archive lacks that.</param>
    /// <param name="token">Cancels it.</param>
    public Task AddAsync(
        ArchiveProgress progress,
        uint restores,
        TimelineRecord? follows,
        TimelineSource? source,
        CancellationToken token)
    {
        var added = new TimelineRecord
        {
            Id = progress.TimelineId,
            ClusterId = progress.ClusterId,
            Restores = restores,
            Source = source,
            Follows = follows?.Number ?? 0,
            Origin = Current is null ? Origin.First : follows is null ? Origin.Fork : Origin.Gap,
            State = Current is null ? State.Current : follows?.State ?? State.Forked,
        };
        return ChangeAsync(timeline => timeline.Number == added.Follows ? State.Ended : timeline.State, added, token);
    }

    /// <summary>Ends all timelines, and adds an empty one that a cluster may write to.</summary>
    public Task TakeOverAsync(ulong clusterId, TimelineSource? source, CancellationToken token)
    {
        bool isInHistory = source is null || History().Any(timeline => timeline.Number == source.Timeline);
        var added = new TimelineRecord
        {
            Id = ArchiveObjects.NewId(),
            ClusterId = clusterId,
            Restores = Restores + 1,
            Source = source,
            Follows = (isInHistory ? Current?.Number : source?.Timeline) ?? 0,
            Origin = Origin.Takeover,
        };
        return ChangeAsync(timeline => timeline.IsLive ? State.Ended : timeline.State, added, token);
    }

    /// <summary>Makes a timeline the current one, and rejects those that compete with it.</summary>
    public Task ChooseAsync(TimelineRecord chosen, CancellationToken token) =>
        MakeCurrentAsync(chosen, others: State.Rejected, token);

    /// <summary>Undoes takeovers whose clusters never uploaded. One that starts after all forks.</summary>
    public Task ResumeAsync(TimelineRecord ended, CancellationToken token) =>
        MakeCurrentAsync(ended, others: State.Ended, token);

    /// <summary>Records something about a timeline.</summary>
    public Task UpdateAsync(TimelineRecord timeline, Action<TimelineRecord> change, CancellationToken token)
    {
        CatalogObject next = content.Clone();
        change(next.Timelines[timeline.Number - 1]);
        return WriteAsync(next, token);
    }

    /// <summary>The number of the timeline with which a timeline's database entered the archive.</summary>
    public int DatabaseOf(TimelineRecord timeline)
    {
        while (!timeline.IsNewDatabase && timeline.Number > 1)
        {
            int parent = timeline.Source?.Timeline ?? timeline.Follows;
            timeline = Numbered(parent > 0 ? parent : timeline.Number - 1);
        }

        return timeline.Number;
    }

    /// <summary>Writes the same content again: under the newest key, or in place of a lost version.</summary>
    public Task RewriteAsync(CancellationToken token) =>
        objects.CreateAsync(ObjectNames.Catalog(version + 1), content, token);

    private Task MakeCurrentAsync(TimelineRecord chosen, State others, CancellationToken token) => ChangeAsync(
        timeline => timeline.Id == chosen.Id ? State.Current : timeline.IsLive ? others : timeline.State, null, token);

    private Task ChangeAsync(Func<TimelineRecord, State> stateOf, TimelineRecord? added, CancellationToken token)
    {
        CatalogObject next = content.Clone();
        foreach (TimelineRecord timeline in next.Timelines)
        {
            timeline.State = stateOf(timeline);
        }

        if (added is not null)
        {
            added.Number = next.Timelines.Count + 1;
            next.Timelines.Add(added);
        }

        return WriteAsync(next, token);
    }

    private async Task WriteAsync(CatalogObject next, CancellationToken token)
    {
        await CheckIsCompleteAsync(token).ConfigureAwait(false);

        // An equal object is this change, whose response was lost.
        string name = ObjectNames.Catalog(version + 1);
        if (!(await objects.CreateAsync(name, next, token).ConfigureAwait(false)).IsNew
            && !next.Equals(await objects.ReadAsync(name, CatalogObject.Parser, token).ConfigureAwait(false)))
        {
            throw new ArchiveException(
                ArchiveFailure.Conflict, "Another cluster or operator has changed the archive meanwhile. Try again.");
        }
    }
}
