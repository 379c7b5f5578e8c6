using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Decides when a term commits its progress over batches that wrote nothing. It defers that only while the key
/// <see cref="ProjectionKeys.Deferred"/> exists, which any caller that needs the checkpoint deletes. Not thread-safe.
/// </summary>
internal sealed class CheckpointDeferral(ProjectionContext context)
{
    // A projection that often writes, or is often awaited, rarely has to be asked.
    private const int EmptyCommitsBeforeDeferring = 3;

    private int _emptyCommits;

    // Completes when the key is deleted, or that is no longer known. Null while the term has not put it.
    private Task? _revoked;

    /// <summary>Completes when the deferred progress must be committed; null if there is none.</summary>
    public Task? Due { get; private set; }

    /// <summary>Whether the commit of an empty batch can wait until <see cref="Due"/>.</summary>
    public bool TryDefer(CancellationToken termEnded)
    {
        if (_revoked is not { IsCompleted: false })
        {
            return false;
        }

        Due ??= Task.WhenAny(_revoked, Task.Delay(context.MaxDeferral, termEnded));
        return true;
    }

    /// <summary>The put or delete of the key that the next commit includes; null for none.</summary>
    public TxnOperation? ChangeFor(bool isEmpty)
    {
        if (_revoked is not null)
        {
            return isEmpty && !_revoked.IsCompleted ? null : new DeleteRangeRequest(context.Keys.Deferred);
        }

        _emptyCommits = isEmpty ? _emptyCommits + 1 : 0;
        return _emptyCommits >= EmptyCommitsBeforeDeferring ? new PutRequest(context.Keys.Deferred, default) : null;
    }

    /// <summary>Notes a commit, with its change of the key.</summary>
    public void Committed(TxnOperation? change, long revision, CancellationToken termEnded)
    {
        Due = null;
        if (change is not null)
        {
            _emptyCommits = 0;
            _revoked = change is PutRequest ? WatchAsync(revision, termEnded) : null;
        }
    }

    private async Task WatchAsync(long after, CancellationToken termEnded)
    {
        try
        {
            var watch = new WatchRequest(context.Keys.Deferred) { StartRevision = after + 1 };
            await context.Database.WatchAsync(watch, termEnded)
                .AnyAsync(response => response.Events.Count > 0, termEnded).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HarmonyException or OperationCanceledException)
        {
            // A request could be missed, so the deferral ends.
        }
    }
}
