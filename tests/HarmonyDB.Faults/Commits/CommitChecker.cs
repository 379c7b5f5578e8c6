namespace HarmonyDB.Faults.Commits;

/// <summary>
/// Checks that transactions over entries, streams and tags are strictly serializable. Every write has an event, so the
/// journal gives their order, and a state is the number of writes so far.
/// </summary>
internal static class CommitChecker
{
    /// <summary>Describes the first violation; null if there is none.</summary>
    /// <param name="history">All calls.</param>
    /// <param name="journal">The ids in the journal's events, in order.</param>
    public static string? FindViolation(IReadOnlyCollection<CommitRecord> history, IReadOnlyList<long> journal)
    {
        Dictionary<long, int> stateBefore = [];
        if (journal.Index().FirstOrDefault(e => !stateBefore.TryAdd(e.Item, e.Index)).Item is > 0 and var twice)
        {
            return $"transaction {twice} has committed twice";
        }

        if (history.FirstOrDefault(t => t.Write is not null && t.Succeeded == !stateBefore.ContainsKey(t.Id))
            is { } odd)
        {
            return $"{odd} {(odd.Succeeded == true ? "was acknowledged, and is lost" : "has failed, and is stored")}";
        }

        CommitRecord[] effective = [.. history.Where(t => t.Succeeded == true || stateBefore.ContainsKey(t.Id))];
        Dictionary<CountingRead, int[]> raisedAt = effective.SelectMany(t => t.Reads).Distinct().ToDictionary(
            read => read,
            read => effective.Where(t => t.Write?.Raises(read) == true).Select(t => stateBefore[t.Id] + 1)
                .Order().ToArray());

        // Each transaction takes the earliest state that it can, which leaves the most to those that begin later.
        PriorityQueue<int, long> running = new();
        int earliest = 0;
        foreach (CommitRecord next in effective.OrderBy(t => t.Start))
        {
            while (running.TryPeek(out _, out long end) && end < next.Start)
            {
                earliest = Math.Max(earliest, running.Dequeue());
            }

            (int first, int last) = StatesThatFit(next, raisedAt, journal.Count);
            int state = next.Write is null ? Math.Max(first, earliest) : stateBefore[next.Id];
            if (first > last)
            {
                return $"{next} has read no single state";
            }

            if (last < earliest || state < earliest)
            {
                return $"{next} comes before write {earliest}, which a call had seen before it began";
            }

            if (state < first || state > last)
            {
                return $"{next} has committed on outdated reads";
            }

            running.Enqueue(next.Write is null ? state : state + 1, next.Succeeded is null ? long.MaxValue : next.End);
        }

        return null;
    }

    private static (int First, int Last) StatesThatFit(
        CommitRecord record, Dictionary<CountingRead, int[]> raisedAt, int newest)
    {
        (int first, int last) = (0, newest);
        foreach ((CountingRead read, long count) in record.Reads.Zip(record.Results))
        {
            int[] raised = raisedAt[read];
            first = Math.Max(first, count == 0 ? 0 : count > raised.Length ? int.MaxValue : raised[count - 1]);
            last = Math.Min(last, count < raised.Length ? raised[count] - 1 : newest);
        }

        return (first, last);
    }
}
