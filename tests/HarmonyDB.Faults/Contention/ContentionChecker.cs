namespace HarmonyDB.Faults.Contention;

/// <summary>Checks that the calls of <c>contention</c> took effect one at a time, each within its call. Pure.</summary>
internal static class ContentionChecker
{
    /// <summary>What an entry holds before its first write.</summary>
    public static Holding Initial(string key) => new(key switch { ['a', ..] => 20, "stock" => 50, _ => 0 }, Writer: 0);

    /// <summary>Replays the journal, and returns what is wrong; null if nothing is.</summary>
    /// <param name="history">All calls.</param>
    /// <param name="journal">The ids of the stored events, in their order.</param>
    /// <param name="stored">The entries at the end.</param>
    public static string? FindViolation(
        IReadOnlyCollection<ContendedCall> history, IReadOnlyList<long> journal, Dictionary<string, Holding> stored)
    {
        Dictionary<long, ContendedCall> calls = history.ToDictionary(call => call.Id);
        Dictionary<string, Holding> state = [];
        Dictionary<long, int> order = new() { [0] = -1 };
        Dictionary<(string Key, Holding Value), int> replacedAt = [];
        foreach ((int index, long id) in journal.Index())
        {
            ContendedCall call = calls[id];
            if (!order.TryAdd(id, index) || call.Outcome is CallEnd.Refused or CallEnd.Failed)
            {
                return $"call {id} is stored twice, or although it has failed";
            }

            foreach ((int i, (string key, long amount)) in call.Changes.Index())
            {
                if (call.Seen[i] != Current(key))
                {
                    return $"call {id} has read {call.Seen[i]} of {key}, and not {Current(key)}";
                }

                replacedAt[(key, call.Seen[i])] = index;
                state[key] = new(call.Seen[i].Amount + amount, id);
            }
        }

        if (stored.Count != state.Count || stored.Except(state).Any())
        {
            return "the entries are not those of the journal's calls";
        }

        if (history.FirstOrDefault(c => c.Outcome == CallEnd.Committed && !order.ContainsKey(c.Id)) is { } lost)
        {
            return $"call {lost.Id} has returned, but is not stored";
        }

        // The number of commits that were acknowledged before each call began.
        var ended = new Queue<ContendedCall>(history.Where(c => c.Outcome == CallEnd.Committed).OrderBy(c => c.End));
        int before = 0;
        foreach (ContendedCall call in history.OrderBy(call => call.Start))
        {
            while (ended.TryPeek(out ContendedCall? next) && next.End < call.Start)
            {
                before = Math.Max(before, order[ended.Dequeue().Id] + 1);
            }

            if (order.GetValueOrDefault(call.Id, int.MaxValue) < before)
            {
                return $"call {call.Id} is stored before one that had returned when it began";
            }

            if (call.Outcome == CallEnd.Refused && !HasSeenAState(call, before))
            {
                return $"call {call.Id} was refused on a state that did not exist during its call";
            }
        }

        return null;

        Holding Current(string key) => state.GetValueOrDefault(key) ?? Initial(key);

        // State n is that after n commits.
        bool HasSeenAState(ContendedCall call, int first)
        {
            int last = journal.Count;
            foreach ((string key, Holding seen) in call.Changes.Select(change => change.Key).Zip(call.Seen))
            {
                first = Math.Max(first, order.GetValueOrDefault(seen.Writer, journal.Count) + 1);
                last = Math.Min(last, seen == Current(key) ? last : replacedAt.GetValueOrDefault((key, seen), -1));
            }

            return first <= last;
        }
    }
}
