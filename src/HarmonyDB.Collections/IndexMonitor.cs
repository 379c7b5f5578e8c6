using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Finds out that the selector of an index has changed, and rebuilds the index. Thread-safe.</summary>
/// <remarks>
/// A program trusts only its own rebuild, since another one may have another selector. Rebuilds only add keys, so they
/// do not harm each other.
/// </remarks>
internal sealed class IndexMonitor(TransactionRunner runner, Catalog catalog, IndexDefinition index) : IIndexMonitor
{
    private const long Never = long.MaxValue;

    private static readonly TimeSpan PauseAfterOutage = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterError = TimeSpan.FromMinutes(1);

    // How long a deployment may take, from one write of the old program to the next.
    private static readonly TimeSpan FollowTime = TimeSpan.FromHours(1);

    private readonly Lock _lock = new();
    private volatile Task? _firstCheck;
    private Task _rechecking = Task.CompletedTask;
    private Task _following = Task.CompletedTask;
    private string? _lastWarning;
    private volatile bool _hasUnfinishedRebuild;

    // The first revision of the descriptor at which the index fits.
    private long _currentFrom = Never;

    private StoredCollection Stored => catalog.Of(index.Collection);

    public bool IsCurrentAt(long revision) => revision >= Volatile.Read(ref _currentFrom);

    public async ValueTask<bool> IsCurrentAsync(IndexDescriptor stored, long revision, CancellationToken token)
    {
        if (revision == 0)
        {
            // The caller's transaction creates the dictionary, so there is nothing to check.
            Volatile.Write(ref _currentFrom, 0);
        }

        if (!IsCurrentAt(revision))
        {
            await CheckOnceAsync(token).ConfigureAwait(false);
        }

        if (stored.IsOutdated || !IsCurrentAt(revision))
        {
            Recheck(suspect: null);
            return false;
        }

        return true;
    }

    public void NoteUnindexed(ReadOnlyMemory<byte> key)
    {
        _firstCheck = Task.CompletedTask;
        Volatile.Write(ref _currentFrom, Never);
        Recheck(key.ToArray());
    }

    /// <summary>Checks the index unless that is done, and begins to rebuild it if it is outdated.</summary>
    public Task CheckOnceAsync(CancellationToken token)
    {
        lock (_lock)
        {
            _firstCheck = _firstCheck is null or { IsFaulted: true } or { IsCanceled: true } ? RunAsync() : _firstCheck;
            return _firstCheck.WaitAsync(token);
        }

        async Task RunAsync()
        {
            if (!await CheckAsync(suspect: null).ConfigureAwait(false))
            {
                Recheck(suspect: null);
            }
        }
    }

    /// <inheritdoc cref="HarmonyCollections.BuildIndexAsync"/>
    public async Task BuildAsync(IProgress<long>? progress, CancellationToken token)
    {
        await new CollectionMaintenance(runner, Stored, token).BuildAsync(index, progress).ConfigureAwait(false);
        KeyValue? built = await runner.BeginRead().GetAsync(Stored.Keys.Definition, token).ConfigureAwait(false);
        _hasUnfinishedRebuild = false;
        Volatile.Write(ref _currentFrom, built?.ModRevision ?? 0);
    }

    // Judges the current state by the first entries, and by a suspect one. False if it needs a rebuild.
    private async Task<bool> CheckAsync(byte[]? suspect)
    {
        Transaction tx = runner.BeginRead();
        bool isCurrent;
        try
        {
            Descriptor? descriptor = await Stored.OpenAsync(tx, null, default).ConfigureAwait(false);
            IndexDescriptor? state = descriptor?.FindIndex(index.Name);
            isCurrent = state == index.Descriptor
                ? await new IndexSample(Stored, index, tx).IsIndexedAsync(suspect).ConfigureAwait(false)
                : state is not { IsOutdated: true };
        }
        catch (AuthException e) when (e.Reason == AuthRefusal.PermissionDenied)
        {
            // A role may cover only some of the entries.
            Volatile.Write(ref _currentFrom, 0);
            return true;
        }

        KeyValue? read = await tx.GetAsync(Stored.Keys.Definition, default).ConfigureAwait(false);
        Volatile.Write(ref _currentFrom, isCurrent ? read?.ModRevision ?? 0 : Never);
        return isCurrent;
    }

    // The caller's snapshot may be older than the last rebuild, so only a new check can start another one.
    private void Recheck(byte[]? suspect)
    {
        lock (_lock)
        {
            _rechecking = _rechecking.IsCompleted ? Background.RunAsync(RunAsync) : _rechecking;
        }

        async Task RunAsync()
        {
            try
            {
                if (_hasUnfinishedRebuild || !await CheckAsync(suspect).ConfigureAwait(false))
                {
                    await RebuildAsync().ConfigureAwait(false);
                }
            }
            catch (HarmonyException e) when (RetryLoop.MayRepeat(e))
            {
                await Task.Delay(PauseAfterOutage).ConfigureAwait(false);
            }
            catch (HarmonyException e) when (e is not NodeStoppedException)
            {
                Warn($"cannot be rebuilt, and stays out of use. {e.Message} Correct that, and call BuildIndexAsync.");
                await Task.Delay(PauseAfterError).ConfigureAwait(false);
            }
        }
    }

    private async Task RebuildAsync()
    {
        Warn("lacks entries, so its selector has changed. It is being rebuilt, and is not used until then.");
        await new CollectionMaintenance(runner, Stored, default).MarkOutdatedAsync(index).ConfigureAwait(false);
        _hasUnfinishedRebuild = true;
        if (_following.IsCompleted)
        {
            RangeResult now = await runner.Database.RangeAsync(new(Stored.Keys.Definition)).ConfigureAwait(false);
            _following = FollowAsync(now.Header.Revision);
        }

        await BuildAsync(progress: null, default).ConfigureAwait(false);
    }

    // In a rolling deployment, programs with the old selector go on writing entries that the rebuild has passed.
    private async Task FollowAsync(long revision)
    {
        using var quiet = new CancellationTokenSource(FollowTime);
        var entries = KeyRange.Of(Stored.Keys.Entries);
        var watch = new WatchRequest(entries.Start, entries.End) { StartRevision = revision + 1 };
        try
        {
            await foreach (WatchResponse next in runner.Database.WatchAsync(watch, quiet.Token).ConfigureAwait(false))
            {
                List<KeyValue> written =
                    [.. next.Events.Where(e => e.Type == WatchEventType.Put).Select(e => e.KeyValue)];
                if (await new RetryLoop().IdempotentAsync(() => IndexAsync(written), quiet.Token).ConfigureAwait(false))
                {
                    quiet.CancelAfter(FollowTime);
                }
            }
        }
        catch (OperationCanceledException) when (quiet.IsCancellationRequested)
        {
            // All writers have this selector.
        }
        catch (HarmonyException e) when (e is not NodeStoppedException)
        {
            Warn($"may lack entries of programs with its old selector. {e.Message} Call BuildIndexAsync after them.");
        }
    }

    // Returns whether an entry needed it.
    private async Task<bool> IndexAsync(List<KeyValue> entries)
    {
        List<KeyValue> unindexed =
            await new IndexSample(Stored, index, runner.BeginRead()).FindUnindexedAsync(entries).ConfigureAwait(false);
        var maintenance = new CollectionMaintenance(runner, Stored, default);
        foreach (KeyValue entry in unindexed)
        {
            if (!await maintenance.TryIndexAsync(index, entry.Key.ToArray()).ConfigureAwait(false))
            {
                NoteUnindexed(entry.Key[Stored.Keys.Entries.Length..]);
            }
        }

        return unindexed.Count > 0;
    }

    private void Warn(string problem)
    {
        if (Interlocked.Exchange(ref _lastWarning, problem) != problem)
        {
            catalog.Policy.Report($"The index {index} {problem}");
        }
    }
}
