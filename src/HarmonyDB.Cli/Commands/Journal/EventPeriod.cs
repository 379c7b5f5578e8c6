using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>
/// Selects events by their time. Timestamps come from the writers' clocks and need not ascend, so each is examined.
/// </summary>
/// <param name="Since">Inclusive.</param>
/// <param name="Until">Exclusive.</param>
internal sealed record EventPeriod(DateTimeOffset? Since, DateTimeOffset? Until)
{
    /// <summary>Runs a query, whose <c>Last</c> and <c>Limit</c> count only the events of the period.</summary>
    public IAsyncEnumerable<IReadOnlyList<StoredEvent>> ReadAsync(
        IEventStreams streams, EventQuery query, CancellationToken cancellationToken) =>
        Since is null && Until is null
            ? streams.ReadAsync(query, cancellationToken)
            : FilterAsync(streams, query, cancellationToken);

    private async IAsyncEnumerable<IReadOnlyList<StoredEvent>> FilterAsync(
        IEventStreams streams, EventQuery query, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        long left = query.Limit;
        query = query with { Limit = long.MaxValue };
        if (query.Last is > 0 and long last)
        {
            query = await BoundAsync(streams, query with { Last = null }, last, cancellationToken);
        }

        await foreach (IReadOnlyList<StoredEvent> page in streams.ReadAsync(query, cancellationToken))
        {
            StoredEvent[] found = [.. page.Where(Contains).Take((int)Math.Min(left, page.Count))];
            if (found.Length > 0)
            {
                yield return found;
            }

            left -= found.Length;
            if (left == 0)
            {
                break;
            }
        }
    }

    // Narrows a query to the last events of the period. Only their numbers are held.
    private async Task<EventQuery> BoundAsync(
        IEventStreams streams, EventQuery query, long last, CancellationToken cancellationToken)
    {
        Queue<long> numbers = [];
        long end = query.After;
        await foreach (StoredEvent e in streams.ReadAsync(query with { Follow = false }, cancellationToken)
            .SelectMany(page => page))
        {
            end = query.Stream is null ? e.Position : e.SequenceNumber;
            if (Contains(e))
            {
                numbers.Enqueue(end);
            }

            if (numbers.Count > last)
            {
                numbers.Dequeue();
            }
        }

        return query with
        {
            After = numbers.TryPeek(out long first) ? first - 1 : end,
            Through = query.Follow ? query.Through : end,
        };
    }

    private bool Contains(StoredEvent e) => e.Time() is { } time
        && (Since is null || time >= Since.Value.UtcDateTime)
        && (Until is null || time < Until.Value.UtcDateTime);
}
