namespace HarmonyDB.Client;

/// <summary>
/// Finds the projections of a journal that have handled an event before it was repaired. It restarts those that have
/// not, since they may have read the event already.
/// </summary>
internal sealed class PassedProjections(IHarmonyDb database, string journal)
{
    private readonly ProjectionCatalog _catalog = new(database);

    /// <summary>Null if they cannot be read: the repair has happened, so that is not its failure.</summary>
    public async Task<IReadOnlyList<ProjectionStatus>?> FindAsync(
        ChangedPositions changed, RepairOptions options, CancellationToken token)
    {
        if (changed.IsEmpty || options.KeepsMeaning)
        {
            return [];
        }

        try
        {
            return await _catalog.ListAsync(token)
                .Where((status, _) => HasPassedAsync(status, changed, options.IsDryRun, token))
                .ToListAsync(token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HarmonyException or InvalidDataException)
        {
            return null;
        }
    }

    private async ValueTask<bool> HasPassedAsync(
        ProjectionStatus status, ChangedPositions changed, bool isDryRun, CancellationToken token)
    {
        var keys = new ProjectionKeys(status.Name, status.Version);
        ProjectionCheckpoint? checkpoint = await ReadAsync(keys, token).ConfigureAwait(false);
        if (checkpoint is not null && !isDryRun && Selects(checkpoint, changed, checkpoint.Position, long.MaxValue))
        {
            await _catalog.RestartAsync(keys, token).ConfigureAwait(false);

            // The restart rejects a commit, but does not undo what an external handler has done.
            if (checkpoint.Definition.Kind == ProjectionDefinition.External
                && status.State is ProjectionState.Running or ProjectionState.CatchingUp)
            {
                return true;
            }

            checkpoint = await ReadAsync(keys, token).ConfigureAwait(false);
        }

        return checkpoint is not null && Selects(checkpoint, changed, checkpoint.Start, checkpoint.Position);
    }

    private async Task<ProjectionCheckpoint?> ReadAsync(ProjectionKeys keys, CancellationToken token) =>
        (await StoredProjection.ReadAsync(database, keys, token).ConfigureAwait(false)).Checkpoint is { } stored
            ? ProjectionJson.DecodeCheckpoint(stored)
            : null;

    private bool Selects(ProjectionCheckpoint checkpoint, ChangedPositions changed, long after, long through)
    {
        ProjectionDefinition definition = checkpoint.Definition;
        IReadOnlyList<string?> tags = definition.Tags ?? (IReadOnlyList<string?>)[definition.Tag];
        return definition.Journal == journal && tags.Any(tag => changed.MayHave(tag, after, through));
    }
}

/// <summary>The range of positions in which events have changed, for the journal and for each old or new tag.</summary>
internal sealed class ChangedPositions
{
    // Beyond this many, every tag counts as changed in the journal's whole range.
    private const int MaxTags = 4096;

    private readonly Dictionary<string, (long First, long Last)> _ofTags = [];
    private (long First, long Last)? _ofJournal;

    public bool IsEmpty => _ofJournal is null;

    /// <summary>Adds an event. Positions must ascend.</summary>
    public void Add(StoredEvent seen, EventReplacement? replacement)
    {
        _ofJournal = (_ofJournal?.First ?? seen.Position, seen.Position);
        foreach (string tag in seen.Tags.Concat(replacement?.Tags ?? []).TakeWhile(_ => _ofTags.Count < MaxTags))
        {
            _ofTags[tag] = (_ofTags.TryGetValue(tag, out var known) ? known.First : seen.Position, seen.Position);
        }
    }

    /// <summary>Whether an event with a tag, or any event if that is null, may have changed in a range.</summary>
    public bool MayHave(string? tag, long after, long through)
    {
        (long First, long Last) range = tag is null || _ofTags.Count >= MaxTags
            ? _ofJournal.GetValueOrDefault()
            : _ofTags.GetValueOrDefault(tag);
        return range.First <= through && range.Last > after;
    }
}
