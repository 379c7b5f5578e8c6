using System.Runtime.CompilerServices;
using System.Text;

namespace HarmonyDB.Client;

/// <summary>
/// The projections of a database, for any program that can reach it: their status, and waiting, pausing and dropping.
/// </summary>
/// <remarks>
/// Thread-safe. Reads are linearizable, and changes are durable when their task completes. A method fails with a
/// <see cref="HarmonyException"/> as the database's do, and is safe to repeat. An invalid name or version is an
/// <see cref="ArgumentException"/>. Over the network with authentication on, the user needs the keys under
/// <c>/harmony/projections/</c>, and permission to read the journal of each projection that a call concerns.
/// </remarks>
/// <param name="database">The database of the projections' journals.</param>
public sealed class ProjectionCatalog(IHarmonyDb database)
{
    private const int KeysPerDropStep = 1000;

    // The checkpoint may stay as it is when the awaited event is purged.
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);

    // With time for the commit.
    private static readonly TimeSpan MaxDeferredLag = 1.5 * ProjectionCheckpoint.MaxDeferral;

    /// <summary>Lists every version of every projection that has started and was not dropped.</summary>
    public async IAsyncEnumerable<ProjectionStatus> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (KeyValue found in ScanAsync(ProjectionKeys.AllStates, cancellationToken).ConfigureAwait(false))
        {
            if (ProjectionKeys.OfStateKey(found.Key.Span) is { } keys && found.Key.Span.SequenceEqual(keys.Checkpoint))
            {
                yield return await StatusAsync(keys.Name, keys.Version, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Describes a projection. One that has never run is <see cref="ProjectionState.Stopped"/>.</summary>
    /// <remarks>An owner that has deferred its checkpoint is asked for it, and gets a second to respond.</remarks>
    public async Task<ProjectionStatus> StatusAsync(
        string name, int version, CancellationToken cancellationToken = default)
    {
        var keys = new ProjectionKeys(name, version);
        StoredProjection stored = await ReadAsync(keys, cancellationToken).ConfigureAwait(false);
        ProjectionStatus status = await DescribeAsync(stored, cancellationToken).ConfigureAwait(false);
        if (stored.IsDeferred && status.Lag > TimeSpan.Zero
            && await WaitForCheckpointAsync(stored, cancellationToken).ConfigureAwait(false))
        {
            stored = await ReadAsync(keys, cancellationToken).ConfigureAwait(false);
            status = await DescribeAsync(stored, cancellationToken).ConfigureAwait(false);
        }

        return status;
    }

    /// <summary>
    /// Returns when the projection has started, and has passed every event that was acknowledged before this call. It
    /// waits as long as the projection is paused, failing or without an owner, so give it a token with a deadline.
    /// </summary>
    /// <exception cref="InvalidDataException">The checkpoint key was overwritten with another value.</exception>
    public Task WaitAsync(string name, int version, CancellationToken cancellationToken = default) =>
        EndlessCalls.Of(database).RunAsync(token => WaitAsync(name, version, "", null, token), cancellationToken);

    /// <summary>Lists the events that the projection has parked, in the journal's order.</summary>
    /// <exception cref="InvalidDataException">The key of one was overwritten with another value.</exception>
    public IAsyncEnumerable<ProjectionFailure> ParkedAsync(
        string name, int version, CancellationToken cancellationToken = default)
    {
        byte[] prefix = new ProjectionKeys(name, version).Parked;
        return ScanAsync(prefix, cancellationToken).Select(ProjectionJson.DecodeFailure);
    }

    /// <summary>
    /// Pauses or resumes a projection. After a pause its checkpoint and its read model do not change; an external
    /// handler may still finish a batch. Resuming also retries a failing event at once.
    /// </summary>
    /// <returns>False if there is no such projection.</returns>
    public Task<bool> SetPausedAsync(
        string name, int version, bool paused, CancellationToken cancellationToken = default)
    {
        var keys = new ProjectionKeys(name, version);
        TxnOperation change = paused ? new PutRequest(keys.Paused, default) : new DeleteRangeRequest(keys.Paused);
        return InterruptAsync(keys, change, cancellationToken);
    }

    /// <summary>Parks the event at which a projection is failing, so that it continues with the next one.</summary>
    /// <param name="name">The projection.</param>
    /// <param name="version">Its version.</param>
    /// <param name="position">The position of its status's failure. So a repeated call skips no second event.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if that event is not failing, or is not the next one; nothing was changed then.</returns>
    /// <exception cref="InvalidDataException">One of its keys was overwritten with another value.</exception>
    public async Task<bool> SkipAsync(
        string name, int version, long position, CancellationToken cancellationToken = default)
    {
        var keys = new ProjectionKeys(name, version);
        while (await ReadAsync(keys, cancellationToken).ConfigureAwait(false)
            is { Checkpoint: { } value, Failure: { } failure, Dropping: null } stored)
        {
            ProjectionCheckpoint checkpoint = ProjectionJson.DecodeCheckpoint(value);
            if (ProjectionJson.DecodeFailure(failure).Position != position
                || (await NextAsync(checkpoint, cancellationToken).ConfigureAwait(false))?.Position != position)
            {
                break;
            }

            TxnOperation[] writes =
            [
                new PutRequest(keys.ParkedAt(position), failure.Value),
                new PutRequest(keys.Checkpoint, ProjectionJson.Encode(checkpoint with { Position = position })),
                new DeleteRangeRequest(keys.Failure),
                new DeleteRangeRequest(keys.Owner),
            ];
            if (await TryAsync(stored.IsUnchanged(keys.Checkpoint), writes, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Resets a projection's <see cref="ProjectionStatus.RepairedEvents"/>, because their old effect is harmless or was
    /// corrected. Its data and its progress stay.
    /// </summary>
    /// <param name="seen">The status, as it was read. So no later repair is dismissed unseen.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if another repair has concerned the projection since then; nothing was changed.</returns>
    public Task<bool> DismissRepairsAsync(ProjectionStatus seen, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(seen);
        byte[] key = new ProjectionKeys(seen.Name, seen.Version).Repaired;
        return TryAsync(
            TxnCompare.ModRevision(key, TxnCompareResult.Less, seen.RepairedRevision + 1),
            [new DeleteRangeRequest(key)],
            cancellationToken);
    }

    /// <summary>
    /// Deletes a version's read model, parked events and checkpoint, in steps. An external target is not touched. If a
    /// running program still has this version, it then starts again from the beginning.
    /// </summary>
    /// <returns>False if there is no such projection.</returns>
    public async Task<bool> DropAsync(string name, int version, CancellationToken cancellationToken = default)
    {
        var keys = new ProjectionKeys(name, version);
        if (!await InterruptAsync(keys, new PutRequest(keys.Dropping, default), cancellationToken)
            .ConfigureAwait(false))
        {
            return false;
        }

        await FinishDropAsync(keys, cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>A status for periodic callers, which writes nothing. Lag that a deferral explains is zero.</summary>
    internal async Task<ProjectionStatus> SampleAsync(ProjectionKeys keys, CancellationToken cancellationToken)
    {
        StoredProjection stored = await ReadAsync(keys, cancellationToken).ConfigureAwait(false);
        ProjectionStatus status = await DescribeAsync(stored, cancellationToken).ConfigureAwait(false);
        return stored.IsDeferred && status.Lag < MaxDeferredLag ? status with { Lag = TimeSpan.Zero } : status;
    }

    /// <summary>Waits as the public method does, and lets the caller reject each checkpoint that it reads.</summary>
    internal async Task WaitAsync(
        string name,
        int version,
        string journal,
        Action<ProjectionCheckpoint>? check,
        CancellationToken cancellationToken)
    {
        var keys = new ProjectionKeys(name, version);
        long? target = null;
        SharedBarrier barrier = await PassBarrierAsync(journal, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            RangeResult state = await barrier.RangeAsync(database, StoredProjection.Request(keys), cancellationToken)
                .ConfigureAwait(false);
            var stored = new StoredProjection(keys, state);
            if (stored is { Checkpoint: { } value, Dropping: null })
            {
                ProjectionCheckpoint checkpoint = ProjectionJson.DecodeCheckpoint(value);
                check?.Invoke(checkpoint);
                journal = checkpoint.Definition.Journal;

                // Positions alone cannot tell: the journal's last event may have another tag, or be deleted.
                target = checkpoint.Position >= target
                    ? null
                    : await new ProjectionEvents(database, checkpoint.Definition, barrier)
                        .LastAsync(checkpoint.Position, target ?? long.MaxValue, cancellationToken)
                        .ConfigureAwait(false);

                // The checkpoint exists before the first owner, which rewrites it.
                if (target is null && (stored.Owner is not null || value.Version > 1))
                {
                    return;
                }
            }

            // A long wait would otherwise begin traces for every batch.
            BackgroundWork.Begin();
            bool hasChanged = await WaitForCheckpointAsync(stored, cancellationToken).ConfigureAwait(false);

            // Silence may also mean that the member is cut off.
            barrier = hasChanged ? barrier : await PassBarrierAsync(journal, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Completes a drop, if one has begun. Any number of callers may do that at the same time.</summary>
    internal async Task FinishDropAsync(ProjectionKeys keys, CancellationToken cancellationToken)
    {
        StoredProjection stored = await ReadAsync(keys, cancellationToken).ConfigureAwait(false);
        if (stored.Dropping is not { } marker)
        {
            return;
        }

        await PreviousVersion.RecordAsync(database, stored, cancellationToken).ConfigureAwait(false);
        foreach (byte[] prefix in new[] { keys.Data, keys.Parked })
        {
            var rest = new RangeRequest(prefix, RangeEnd.OfPrefix(prefix))
            {
                Limit = KeysPerDropStep,
                KeysOnly = true,
                WithoutCount = true,
            };
            while ((await database.RangeAsync(rest, cancellationToken).ConfigureAwait(false)).KeyValues
                is [.., var last])
            {
                ReadOnlyMemory<byte> end = RangeEnd.JustAfter(last.Key.Span);
                if (!await DeleteAsync(rest.Key, end).ConfigureAwait(false))
                {
                    return;
                }

                rest = rest with { Key = end };
            }
        }

        await DeleteAsync(keys.State, RangeEnd.OfPrefix(keys.State)).ConfigureAwait(false);

        // The guard keeps a slow caller from deleting what the version has written since it started again.
        Task<bool> DeleteAsync(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> end) => TryAsync(
            TxnCompare.CreateRevision(keys.Dropping, TxnCompareResult.Equal, marker.CreateRevision),
            [new DeleteRangeRequest(from, end)],
            cancellationToken);
    }

    // Any query of any journal will do. A network client cannot share a barrier.
    private async Task<SharedBarrier> PassBarrierAsync(string journal, CancellationToken cancellationToken)
    {
        var barrier = new SharedBarrier();
        try
        {
            if (database.Streams(journal) is IOwnStreams streams && streams.Behind(barrier) is var behind
                && behind != streams)
            {
                await behind.StatisticsAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        catch (AuthException e) when (e.Reason == AuthRefusal.PermissionDenied)
        {
            // The journal is a guess until the checkpoint is read. The next reads pass barriers of their own.
        }

        return barrier;
    }

    // The request is not awaited: a commit that is under way may end the wait sooner.
    private Task<bool> WaitForCheckpointAsync(StoredProjection stored, CancellationToken cancellationToken)
    {
        ProjectionKeys keys = stored.Keys;
        if (stored.IsDeferred)
        {
            _ = AskAsync();
        }

        return stored
            .WaitForChangeAsync(database, keys.Checkpoint, keys.Checkpoint, RecheckInterval, cancellationToken);

        // If it fails, the deferral still ends by itself.
        async Task AskAsync()
        {
            Task request = database.DeleteRangeAsync(new DeleteRangeRequest(keys.Deferred), cancellationToken);
            await request.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>The status of a state that was read. It writes nothing.</summary>
    internal async Task<ProjectionStatus> DescribeAsync(StoredProjection stored, CancellationToken cancellationToken)
    {
        ProjectionKeys keys = stored.Keys;
        var repaired = OldEffects.Read(stored.Repaired?.Value);
        var status = new ProjectionStatus(keys.Name, keys.Version)
        {
            Owner = stored.Owner is { } owner ? Encoding.UTF8.GetString(owner.Value.Span) : null,
            State = ProjectionState.CatchingUp,
            RepairedEvents = repaired.Events,
            RepairedPosition = repaired.Events > 0 ? repaired.Position : null,
            RepairedRevision = stored.Repaired?.ModRevision ?? 0,
        };
        try
        {
            status = await AddProgressAsync(status, keys, stored, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidDataException e)
        {
            status = status with { Failure = new ProjectionFailure(e.Message, 0, DateTimeOffset.UtcNow) };
        }

        if (stored.Dropping is not null)
        {
            return status with { State = ProjectionState.Dropping };
        }

        if (stored.Paused is not null)
        {
            return status with { State = ProjectionState.Paused };
        }

        if (status.Failure is not null)
        {
            return status with { State = ProjectionState.Failing };
        }

        return stored.Owner is null ? status with { State = ProjectionState.Stopped } : status;
    }

    private async Task<ProjectionStatus> AddProgressAsync(
        ProjectionStatus status, ProjectionKeys keys, StoredProjection stored, CancellationToken cancellationToken)
    {
        if (stored.Checkpoint is null)
        {
            return status;
        }

        ProjectionCheckpoint checkpoint = ProjectionJson.DecodeCheckpoint(stored.Checkpoint);
        StoredEvent? next = await NextAsync(checkpoint, cancellationToken).ConfigureAwait(false);
        var count = new RangeRequest(keys.Parked, RangeEnd.OfPrefix(keys.Parked)) { CountOnly = true };
        ProjectionHold[] holds =
            next is null ? [] : await HoldsAsync(keys, checkpoint, cancellationToken).ConfigureAwait(false);
        return status with
        {
            State = checkpoint.HasCaughtUp ? ProjectionState.Running : ProjectionState.CatchingUp,
            Position = checkpoint.Position,
            Lag = TimeSpan.FromTicks(next is null ? 0 : Math.Max(0, DateTime.UtcNow.Ticks - next.Timestamp)),
            Failure = stored.Failure is null ? null : ProjectionJson.DecodeFailure(stored.Failure),
            Parked = (await database.RangeAsync(count, cancellationToken).ConfigureAwait(false)).Count,
            HeldEvents = holds.Sum(hold => hold.Events),
            HeldBytes = holds.Sum(hold => hold.Bytes),
            MissedPosition = checkpoint.MissedPosition,
            RestoredPosition = checkpoint.RestoredPosition,
        };
    }

    private async Task<ProjectionHold[]> HoldsAsync(
        ProjectionKeys keys, ProjectionCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        JournalStatistics journal = await database.Streams(checkpoint.Definition.Journal)
            .StatisticsAsync(cancellationToken).ConfigureAwait(false);
        return [.. journal.Holds.Where(hold => hold.Name == keys.Name && hold.Version == keys.Version)];
    }

    // Makes a change, fences the owner, and has the nodes elect another one, which then reads the change.
    private Task<bool> InterruptAsync(ProjectionKeys keys, TxnOperation change, CancellationToken cancellationToken) =>
        TryAsync(
            TxnCompare.Version(keys.Checkpoint, TxnCompareResult.Greater, 0),
            [
                change,
                new PutRequest(keys.Checkpoint, default) { IgnoreValue = true },
                new DeleteRangeRequest(keys.Owner),
            ],
            cancellationToken);

    private async Task<bool> TryAsync(TxnCompare guard, TxnOperation[] writes, CancellationToken cancellationToken) =>
        (await database.TxnAsync(new TxnRequest { Compares = [guard], Success = writes }, cancellationToken)
            .ConfigureAwait(false)).Succeeded;

    private IAsyncEnumerable<KeyValue> ScanAsync(byte[] prefix, CancellationToken token) =>
        database.ScanAsync(new(prefix, RangeEnd.OfPrefix(prefix)) { ContinueAfterCompaction = true }, token);

    private Task<StoredProjection> ReadAsync(ProjectionKeys keys, CancellationToken cancellationToken) =>
        StoredProjection.ReadAsync(database, keys, cancellationToken);

    private Task<StoredEvent?> NextAsync(ProjectionCheckpoint checkpoint, CancellationToken cancellationToken) =>
        new ProjectionEvents(database, checkpoint.Definition).FirstAsync(checkpoint.Position, cancellationToken);
}
