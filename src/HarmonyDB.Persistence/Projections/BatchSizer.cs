using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Chooses how many events the next batch gets. Not thread-safe.</summary>
/// <param name="projection">The projection.</param>
/// <param name="limit">The <see cref="Limit"/> of the previous owner.</param>
internal sealed class BatchSizer(Projection projection, int? limit)
{
    // Twice the events then still fit.
    private const double GrowsBelowShareOfTimeout = 0.4;

    public int Size { get; private set; } = Math.Clamp(limit ?? int.MaxValue, 1, projection.MaxBatchSize);

    /// <summary>The size while it is reduced; otherwise null.</summary>
    public int? Limit => Size < projection.MaxBatchSize ? Size : null;

    /// <summary>Up to this position events go one by one, to find the one that made a batch fail.</summary>
    public long SinglyThrough { get; set; }

    /// <summary>The next batch. An event that has failed comes alone, and those before it do not.</summary>
    public IReadOnlyList<StoredEvent> Take(IReadOnlyList<StoredEvent> ready, ProjectionFailure? failure) => ready switch
    {
        [var first, ..] when first.Position <= SinglyThrough || first.Position == failure?.Position => [first],
        _ when failure is not null => [.. ready.TakeWhile(stored => stored.Position != failure.Position)],
        _ => ready,
    };

    public void Succeeded(int events, TimeSpan duration)
    {
        if (duration < projection.HandlerTimeout * GrowsBelowShareOfTimeout)
        {
            Size = Math.Clamp(2 * events, Size, projection.MaxBatchSize);
        }
    }

    /// <summary>Begins again at one event. Halving would cost a timeout, and repeat events, for each step.</summary>
    public void Shrink() => Size = 1;

    /// <summary>Gives the next batch half the events of one that has lost a race.</summary>
    public void Halve(int events) => Size = Math.Max(1, events / 2);
}
