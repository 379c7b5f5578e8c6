using System.Diagnostics;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>Gives events to a <see cref="ReadModelProjection"/>, and collects their writes for one commit.</summary>
internal sealed class ReadModelSink(ReadModelProjection projection, ProjectionTerm term) : IProjectionSink
{
    private const int MaxBatchBytes = 1 << 20;

    // A slow handler commits as it goes.
    private static readonly TimeSpan MaxBatchTime = TimeSpan.FromMilliseconds(250);

    private readonly ReadModelReader _reader = new(term, projection.MaxCacheBytes);

    /// <inheritdoc/>
    public Task<ProjectionCheckpoint> StartAsync(ProjectionCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        _reader.Clear();
        return Task.FromResult(checkpoint);
    }

    /// <inheritdoc/>
    public async Task<SinkResult> HandleAsync(IReadOnlyList<StoredEvent> events, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        var model = new WriterScope(projection.Catalog, _reader);
        using HandlerCall call = term.BeginCall(cancellationToken);
        int handled = 0;
        Exception? error;
        bool isFull;
        do
        {
            model.Save();
            error = await TryHandleAsync(events[handled], model, call).ConfigureAwait(false);
            _reader.ThrowIfFailed();

            // An event that does not fit begins the next batch. Only the first one can be too large by itself.
            isFull = handled > 0 && (model.WriteCount > Transaction.MaxWrites || model.WriteBytes > MaxBatchBytes);
        }
        while (error is null && !isFull && ++handled < events.Count
            && !call.Token.IsCancellationRequested && Stopwatch.GetElapsedTime(started) < MaxBatchTime);

        await model.EndAsync().ConfigureAwait(false);
        if (error is not null || isFull)
        {
            model.Rollback();
        }

        // If the commit fails, the term ends or this sink starts again, and either empties the cache.
        _reader.Remember(model.Writes());
        return new SinkResult(handled) { Writes = model.ToOperations(), Error = isFull ? null : error };
    }

    private async ValueTask<Exception?> TryHandleAsync(StoredEvent stored, WriterScope model, HandlerCall call)
    {
        try
        {
            call.Restart(stored);
            foreach (EventEnvelope envelope in term.Decode(stored))
            {
                await projection.HandleAsync(envelope, model, call.Token).ConfigureAwait(false);
            }

            return null;
        }
        catch (Exception e)
        {
            return call.Explain(e);
        }
    }
}
