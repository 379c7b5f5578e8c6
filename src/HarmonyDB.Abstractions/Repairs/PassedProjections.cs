namespace HarmonyDB.Client;

/// <summary>Finds the projections of a journal that have handled an event before it was repaired.</summary>
internal sealed class PassedProjections(IHarmonyDb database, string journal)
{
    /// <summary>Null if they cannot be read: the repair has happened, so that is not its failure.</summary>
    public async Task<IReadOnlyList<ProjectionStatus>?> FindAsync(ChangedPositions changed, CancellationToken token)
    {
        List<ProjectionStatus> passed = [];
        if (changed.IsEmpty)
        {
            return passed;
        }

        try
        {
            await foreach (ProjectionStatus status in
                new ProjectionCatalog(database).ListAsync(token).ConfigureAwait(false))
            {
                StoredProjection stored = await StoredProjection
                    .ReadAsync(database, new ProjectionKeys(status.Name, status.Version), token).ConfigureAwait(false);
                if (stored.Checkpoint is { } value && HasPassed(ProjectionJson.DecodeCheckpoint(value), changed))
                {
                    passed.Add(status);
                }
            }

            return passed;
        }
        catch (Exception e) when (e is HarmonyException or InvalidDataException)
        {
            return null;
        }
    }

    private bool HasPassed(ProjectionCheckpoint checkpoint, ChangedPositions changed)
    {
        ProjectionDefinition definition = checkpoint.Definition;
        IReadOnlyList<string?> tags = definition.Tags ?? (IReadOnlyList<string?>)[definition.Tag];
        return definition.Journal == journal
            && tags.Any(tag => changed.MayHave(tag, checkpoint.Start, checkpoint.Position));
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
