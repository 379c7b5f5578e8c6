namespace HarmonyDB.Client;

/// <summary>Finds the projections that keep the old effect of one call's repair. Not thread-safe.</summary>
/// <remarks>
/// The repair's own command marks them, and restarts the others. A dry run leaves no marks, so its steps are compared
/// with the checkpoints here.
/// </remarks>
/// <param name="database">The database.</param>
/// <param name="journal">The repaired journal.</param>
/// <param name="options">The repair's terms.</param>
internal sealed class PassedProjections(IHarmonyDb database, string journal, RepairOptions options)
{
    private readonly ProjectionCatalog _catalog = new(database);
    private readonly HashSet<(string Name, int Version)> _unmarked = [];
    private bool _hasChangedEvents;
    private string? _error;

    /// <summary>Takes the events of a step that has succeeded.</summary>
    public async Task AddAsync(IEnumerable<ChangedEvent?> events, CancellationToken token)
    {
        List<ChangedEvent> changed = [.. events.OfType<ChangedEvent>()];
        _hasChangedEvents |= changed is not [];
        if (changed is not [] && options.IsDryRun)
        {
            await TryAsync(() => CompareAsync(changed, token)).ConfigureAwait(false);
        }
    }

    /// <summary>Adds the projections to a result. The repair has happened, so an error is only reported.</summary>
    /// <param name="result">The result.</param>
    /// <param name="id">The repair's id in <see cref="OldEffects"/>.</param>
    /// <param name="token">Cancels the reads.</param>
    public async Task<RepairResult> ListAsync(RepairResult result, string id, CancellationToken token)
    {
        List<ProjectionStatus> passed = [];
        await TryAsync(FindAsync).ConfigureAwait(false);

        // Such a replacement concerns projections only if it changes tags.
        bool isKnown = _error is null || (options.KeepsMeaning && !_hasChangedEvents);
        return result with { PassedProjections = isKnown ? passed : null, ProjectionsError = _error };

        async Task FindAsync()
        {
            foreach (StoredProjection stored in await ReadAllAsync(token).ConfigureAwait(false))
            {
                if (_unmarked.Contains((stored.Keys.Name, stored.Keys.Version))
                    || OldEffects.Read(stored.Repaired?.Value).Contains(id))
                {
                    passed.Add(await _catalog.DescribeAsync(stored, token).ConfigureAwait(false));
                }
            }
        }
    }

    private static ProjectionProgress? ProgressOf(StoredProjection stored) =>
        stored is { Checkpoint: { } checkpoint, Dropping: null } ? ProjectionProgress.Read(checkpoint.Value) : null;

    private async Task CompareAsync(List<ChangedEvent> changed, CancellationToken token)
    {
        foreach (StoredProjection stored in await ReadAllAsync(token).ConfigureAwait(false))
        {
            if (ProgressOf(stored)?.Handled(changed) is [_, ..])
            {
                _unmarked.Add((stored.Keys.Name, stored.Keys.Version));
            }
        }
    }

    private async Task<IEnumerable<StoredProjection>> ReadAllAsync(CancellationToken token)
    {
        var all = new RangeRequest(ProjectionKeys.AllStates, RangeEnd.OfPrefix(ProjectionKeys.AllStates));
        return StoredProjection.Split(await database.RangeAsync(all, token).ConfigureAwait(false))
            .Where(stored => ProgressOf(stored)?.Journal == journal);
    }

    private async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (AuthException e) when (e.Reason == AuthRefusal.PermissionDenied)
        {
            _error ??= $"The user lacks the permission 'read' for the keys under {ProjectionKeys.Root}. As root: "
                + $"harmony role grant-permission ROLE read {ProjectionKeys.Root} --prefix";
        }
        catch (HarmonyException e)
        {
            _error ??= e.Message;
        }
    }
}
