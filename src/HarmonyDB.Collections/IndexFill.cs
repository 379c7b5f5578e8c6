using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Adds the index keys that a dictionary's entries lack, one transaction at a time.</summary>
/// <remarks>
/// It computes the keys of many entries, and writes them in the order of the index, so that a commit changes few pages.
/// Only the entries that need a write are guarded. A step shrinks after a conflict, down to a single key, so that
/// writers cannot starve it. It doubles after a success.
/// </remarks>
/// <param name="stored">The dictionary.</param>
/// <param name="index">The index.</param>
/// <param name="isRepair">
/// Whether the index has been built before. It then goes backwards through the entries, so that those of an
/// <see cref="IndexSample"/> show an unfinished repair.
/// </param>
/// <param name="token">Cancels it.</param>
internal sealed class IndexFill(StoredCollection stored, IndexDefinition index, bool isRepair, CancellationToken token)
{
    private const int MinCheckedKeys = 256;
    private const int MaxBytes = 256 * 1024;
    private const int ConflictDivisor = 8;
    private const int CandidateOverheadBytes = 96;
    private const int MaxPartBytes = 4 << 20;
    private const int ReadBytesPerPartByte = 8;

    // An entry takes one guard, and up to two more in a unique index.
    private int _maxWrites = 1000;
    private int _writes = 1000;
    private bool _isBlind;
    private Part? _changedPart;

    /// <summary>Halves all later steps, after one that was too large; false if it had a single key.</summary>
    public bool TryShrink() => (_maxWrites = _writes / 2) > 0;

    /// <summary>Computes the index keys of the next entries. It may run beside a step.</summary>
    public async ValueTask<Part> ReadAsync(Transaction tx, KeyRange range)
    {
        List<Candidate> candidates = [];
        var entries = new RangeCursor(tx, range, descending: isRepair, ScanGuards.None, KeyDemand.All);
        KeyValue? entry = null;
        int count = 0;
        for (long bytes = 0; bytes < MaxPartBytes; count++)
        {
            if ((entry = await entries.NextAsync(token).ConfigureAwait(false)) is null)
            {
                break;
            }

            bytes += (entry.Key.Length + entry.Value.Length) / ReadBytesPerPartByte;
            byte[] entryKey = entry.Key.ToArray();
            foreach (byte[] indexKey in entry.Lease == 0 || !await HasExpiredAsync(entry).ConfigureAwait(false)
                ? KeysOf(entry)
                : [])
            {
                candidates.Add(new Candidate(indexKey, entryKey, entry.ModRevision, entry.Lease));
                bytes += CandidateOverheadBytes + indexKey.Length + entryKey.Length;
            }
        }

        if (!isRepair)
        {
            candidates.Sort(static (a, b) => a.IndexKey.AsSpan().SequenceCompareTo(b.IndexKey) is not 0 and var order
                ? order
                : a.EntryKey.AsSpan().SequenceCompareTo(b.EntryKey));
        }

        KeyRange rest = entry is null ? range with { Start = range.End } : range.Past(entry.Key.Span, isRepair);
        return new Part(candidates, count, rest);

        ValueTask<bool> HasExpiredAsync(KeyValue leased) => stored.Keys.HasExpiredAsync(
            tx, leased, entries.Following.Select(other => other.Key[stored.Keys.Entries.Length..]), token);
    }

    /// <summary>Writes the keys of a part from one on, as many as suit a transaction.</summary>
    public async ValueTask<Step> StepAsync(Transaction tx, Part part, int first)
    {
        // A blind step fails for any entry that has changed since the part was read, whatever its size.
        _changedPart = tx.IsRetry ? part : _changedPart;
        _writes = Math.Clamp(tx.IsRetry && !_isBlind ? _writes / ConflictDivisor : 2 * _writes, 1, _maxWrites);
        int wanted = isRepair ? Math.Max(MinCheckedKeys, _writes) : _writes;
        List<Candidate> next = part.Candidates.GetRange(first, Math.Min(wanted, part.Candidates.Count - first));

        // Only the entries that writers have changed have their keys before a first build.
        _isBlind = !isRepair && !index.IsUnique && !ReferenceEquals(part, _changedPart);
        if (!_isBlind)
        {
            await ReadForAsync(tx, next).ConfigureAwait(false);
        }

        var step = new Step(0, null);
        while (step.Keys < next.Count && tx.Writes.Count < _writes && tx.Writes.Bytes < MaxBytes)
        {
            (byte[] indexKey, byte[] entryKey, long revision, long lease) = next[step.Keys];
            UniqueIndexException? duplicate = null;
            if (_isBlind)
            {
                tx.Reads.Add(entryKey, new KeyValue(entryKey, default, 0, revision, 0, lease));
                tx.Write(indexKey, new BufferedWrite(KeyOf(entryKey), Lease: lease));
            }
            else
            {
                duplicate = await EnsureAsync(tx, next[step.Keys]).ConfigureAwait(false);
            }

            step = new Step(step.Keys + 1, step.Duplicate ?? duplicate);
        }

        return step;
    }

    /// <summary>Adds one key, or the present ones if its entry has changed. Returns the first duplicate.</summary>
    public async ValueTask<UniqueIndexException?> EnsureAsync(Transaction tx, Candidate candidate)
    {
        byte[] entryKey = candidate.EntryKey;
        if (await ExistsAsync(tx, candidate.IndexKey, entryKey).ConfigureAwait(false)
            || await tx.PeekAsync(entryKey, token).ConfigureAwait(false) is not { } entry)
        {
            return null;
        }

        UniqueIndexException? first = null;
        foreach (byte[] indexKey in entry.ModRevision == candidate.Revision ? [candidate.IndexKey] : KeysOf(entry))
        {
            try
            {
                if (!await ExistsAsync(tx, indexKey, entryKey).ConfigureAwait(false))
                {
                    await stored.ThrowIfTakenAsync(tx, index, indexKey, KeyOf(entryKey), token).ConfigureAwait(false);
                    tx.Reads.Add(entryKey, entry);
                    tx.Write(indexKey, new BufferedWrite(KeyOf(entryKey), Lease: entry.Lease));
                }
            }
            catch (UniqueIndexException duplicate)
            {
                first ??= duplicate;
            }
        }

        // The entry may have expired since its keys were computed, and another has then taken its value.
        return first is null || await stored.Keys.HasExpiredAsync(tx, entry, [], token).ConfigureAwait(false)
            ? null
            : first;
    }

    private byte[] KeyOf(byte[] entryKey) => entryKey[stored.Keys.Entries.Length..];

    private ValueTask<bool> ExistsAsync(Transaction tx, byte[] indexKey, byte[] entryKey) =>
        IndexEntries.LeadToAsync([indexKey], tx, entryKey.AsMemory(stored.Keys.Entries.Length), token);

    private byte[][] KeysOf(KeyValue entry)
    {
        try
        {
            return stored.IndexKeys(index, entry.Key.Span[stored.Keys.Entries.Length..], new(entry.Value));
        }
        catch (CollectionDecodeException) when (isRepair)
        {
            // It says nothing about the selector, and must not keep an application from starting.
            return [];
        }
    }

    // Reads the index keys, then the entries that lack theirs, and then the keys of those that have changed.
    private async ValueTask ReadForAsync(Transaction tx, List<Candidate> candidates)
    {
        await tx.ReadAllAsync(candidates.ConvertAll(next => next.IndexKey), token).ConfigureAwait(false);
        List<Candidate> lacking = [];
        foreach (Candidate next in candidates)
        {
            if (lacking.Count < _writes && !await ExistsAsync(tx, next.IndexKey, next.EntryKey).ConfigureAwait(false))
            {
                lacking.Add(next);
            }
        }

        await tx.ReadAllAsync(lacking.ConvertAll(next => next.EntryKey), token).ConfigureAwait(false);
        List<byte[]> changed = [];
        foreach (Candidate next in lacking)
        {
            KeyValue? entry = await tx.PeekAsync(next.EntryKey, token).ConfigureAwait(false);
            changed.AddRange(entry is null || entry.ModRevision == next.Revision ? [] : KeysOf(entry));
        }

        await tx.ReadAllAsync(changed, token).ConfigureAwait(false);
    }

    /// <summary>An index key, and the version of the entry that has it.</summary>
    internal readonly record struct Candidate(byte[] IndexKey, byte[] EntryKey, long Revision, long Lease);

    /// <summary>The index keys of some entries.</summary>
    /// <param name="Candidates">The keys, in the order in which they are written.</param>
    /// <param name="Entries">The number of those entries.</param>
    /// <param name="Rest">The entries that remain.</param>
    internal sealed record Part(List<Candidate> Candidates, int Entries, KeyRange Rest);

    /// <summary>What one transaction has done.</summary>
    /// <param name="Keys">How many keys it has passed.</param>
    /// <param name="Duplicate">The first that it left out, because another entry has its unique value.</param>
    internal readonly record struct Step(int Keys, UniqueIndexException? Duplicate);
}
