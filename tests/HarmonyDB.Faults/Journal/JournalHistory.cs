namespace HarmonyDB.Faults.Journal;

/// <summary>
/// What the nodes have reported, and the check of it against the entities' last recovery. Thread-safe.
/// </summary>
internal sealed class JournalHistory
{
    private readonly List<string[]> _reports = [];

    public void Record(string[] report)
    {
        lock (_reports)
        {
            _reports.Add(report);
        }
    }

    /// <summary>The reports of a kind, without that word.</summary>
    public string[][] Of(string kind)
    {
        lock (_reports)
        {
            return [.. _reports.Where(report => report[0] == kind).Select(report => report[1..])];
        }
    }

    /// <summary>Forgets the reports of some kinds.</summary>
    public void Forget(params string[] kinds)
    {
        lock (_reports)
        {
            _reports.RemoveAll(report => kinds.Contains(report[0]));
        }
    }

    /// <summary>What is wrong, given one complete dump.</summary>
    public IEnumerable<string> Violations()
    {
        Dictionary<string, string[]> states = Of("state").ToDictionary(state => state[0], state => state[1..]);
        string[][] tag = Of("event");
        long[] offsets = [.. tag.Select(e => Number(e[0]))];
        ILookup<string, string> tagged = tag.ToLookup(e => e[1], e => e[3]);
        Dictionary<string, string> chain = new() { ["0"] = HashChain.Empty };
        string last = tag.Aggregate(HashChain.Empty, (hash, e) => chain[e[0]] = HashChain.Fold(hash, e[3]));
        return
        [
            .. RecoveryViolations(),
            .. from state in states
               where !state.Value.SequenceEqual(tagged[state.Key])
               select $"The tag has other events of {state.Key} than it recovered.",
            .. from pair in offsets.Zip(offsets.Skip(1))
               where pair.First >= pair.Second
               select $"Offset {pair.Second} follows {pair.First}.",
            .. from read in Of("read")
               let found = Array.BinarySearch(offsets, Number(read[0]))
               let next = tag.ElementAtOrDefault(found < 0 ? ~found : found + 1)
               where next is null || next[0] != read[1] || next[3] != read[2]
               select $"After offset {read[0]} a reader got {read[2]} at {read[1]}; not {next?[3]} at {next?[0]}.",
            .. from sample in Of("chain")
               where chain.GetValueOrDefault(sample[0]) != sample[1]
               select $"At its checkpoint {sample[0]} the projection differed from the journal.",
            .. from final in Of("final-chain")
               where final[0] != last
               select "After WaitAsync the projection differed from the journal.",
            .. OutboxViolations(tag),
            .. RepairViolations(),
        ];
    }

    /// <summary>What is wrong with the entities' states alone.</summary>
    public IEnumerable<string> RecoveryViolations()
    {
        Dictionary<string, string[]> states = Of("state").ToDictionary(state => state[0], state => state[1..]);
        return
        [
            .. Of("error").Select(words => string.Join(' ', words)),
            .. from ack in Of("ack")
               where states[ack[0]].ElementAtOrDefault((int)Number(ack[1]) - 1) != ack[2]
               select $"Event {ack[2]} was acknowledged as number {ack[1]} of {ack[0]}, and was not recovered as that.",
            .. from name in states.Values.SelectMany(names => names).CountBy(name => name)
               where name.Value > 1
               select $"Event {name.Key} was recovered {name.Value} times.",
        ];
    }

    private IEnumerable<string> OutboxViolations(string[][] tag) =>
        from outbox in Of("outbox")
        where outbox[1] != HashChain.FoldSorted(tag.Select(e => e[3]))
        select $"The outbox's {outbox[0]} items are not one for each of the {tag.Length} events.";

    private IEnumerable<string> RepairViolations()
    {
        string[][] records = Of("record");
        HashSet<string> reasons = [.. records.Select(record => record[0])];
        return
        [
            .. from repair in Of("repaired")
               where !reasons.Contains(repair[0])
               select $"The repair {repair[0]} was acknowledged, and has no record.",
            .. from repair in Of("not-repaired")
               where reasons.Contains(repair[0])
               select $"The repair {repair[0]} was rejected, and has a record.",
            .. from repair in Of("mail-repaired")
               join effect in Of("mail-in") on repair[0] equals effect[1]
               where repair[1] == "unseen"
               select $"The {effect[0]} has the old form of {repair[0]}, and its repair did not say so.",
            .. from twice in records.CountBy(record => record[1] == "Skip" ? $"of offset {record[2]}" : record[0])
               where twice.Value > 1
               select $"The repair {twice.Key} was applied {twice.Value} times.",
        ];
    }

    private static long Number(string text) => long.Parse(text, provider: null);
}
