using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Defines a list that grows and shrinks at both ends.</summary>
/// <typeparam name="T">The type of the items.</typeparam>
/// <param name="name">1 to 128 ASCII letters, digits, '.', '-' and '_'.</param>
/// <param name="codec">The codec of the items; null for JSON.</param>
public sealed class ListDefinition<T>(string name, IValueCodec<T>? codec = null)
    : CollectionDefinition<HarmonyList<T>>(name, new(CollectionKind.List, "int", codec?.Name ?? ValueCodec.JsonName))
{
    private readonly IValueCodec<T> _codec = codec ?? ValueCodec.Json<T>();

    internal override HarmonyList<T> Open(Scope scope, StoredCollection stored) => new(scope, stored, _codec);
}

/// <summary>A double-ended list. Its writers take turns, so it suits feeds; use a queue to hand out work.</summary>
/// <remarks>Thread-safe. See <see cref="HarmonyCollections"/> for durability and errors.</remarks>
/// <typeparam name="T">The type of the items.</typeparam>
public sealed class HarmonyList<T>
{
    private const int TrimStepItems = 2048;

    private readonly Scope _scope;
    private readonly StoredCollection _stored;
    private readonly IValueCodec<T> _codec;

    internal HarmonyList(Scope scope, StoredCollection stored, IValueCodec<T> codec)
    {
        _scope = scope;
        _stored = stored;
        _codec = codec;
    }

    /// <summary>Adds an item before the first, and returns the new count.</summary>
    public ValueTask<long> AddFirstAsync(T item, CancellationToken cancellationToken = default) =>
        AddAsync(item, atEnd: false, cancellationToken);

    /// <summary>Adds an item after the last, and returns the new count.</summary>
    public ValueTask<long> AddLastAsync(T item, CancellationToken cancellationToken = default) =>
        AddAsync(item, atEnd: true, cancellationToken);

    /// <summary>Reads the first item.</summary>
    public ValueTask<(bool Found, T Item)> PeekFirstAsync(CancellationToken cancellationToken = default) =>
        TakeAsync(atEnd: false, removes: false, cancellationToken);

    /// <summary>Reads the last item.</summary>
    public ValueTask<(bool Found, T Item)> PeekLastAsync(CancellationToken cancellationToken = default) =>
        TakeAsync(atEnd: true, removes: false, cancellationToken);

    /// <summary>Removes and returns the first item.</summary>
    public ValueTask<(bool Found, T Item)> RemoveFirstAsync(CancellationToken cancellationToken = default) =>
        TakeAsync(atEnd: false, removes: true, cancellationToken);

    /// <summary>Removes and returns the last item.</summary>
    public ValueTask<(bool Found, T Item)> RemoveLastAsync(CancellationToken cancellationToken = default) =>
        TakeAsync(atEnd: true, removes: true, cancellationToken);

    /// <summary>Counts the items, in constant time.</summary>
    public async ValueTask<long> CountAsync(CancellationToken cancellationToken = default)
    {
        Ends ends = await _scope.ReadAsync(tx => EndsAsync(tx, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        return ends.End - ends.Start;
    }

    /// <summary>Reads items in order, all at one revision.</summary>
    /// <param name="range">The positions, such as <c>..10</c> or <c>^10..</c>, clamped; null for all.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    public IAsyncEnumerable<T> RangeAsync(Range? range = null, CancellationToken cancellationToken = default) =>
        _scope.ScanAsync<(KeyValue Item, KeyRange Keys), T>(
            async (tx, last, token) =>
            {
                // A continued scan keeps the keys that it began with, even if the ends have moved.
                Ends part = Select(await EndsAsync(tx, token).ConfigureAwait(false), range ?? Range.All);
                KeyRange keys = last?.Keys.After(last?.Item.Key) ?? new(KeyOf(part.Start), KeyOf(part.End));

                var demand = KeyDemand.UpTo(range is null ? null : (int)Math.Min(int.MaxValue, part.End - part.Start));

                // Every write changes the ends, so their guard covers the items.
                var cursor = new RangeCursor(tx, keys, guards: ScanGuards.None, demand: demand);
                return async () =>
                    await cursor.NextAsync(token).ConfigureAwait(false) is { } next ? (true, (next, keys)) : default;
            },
            found => Decode(found.Item),
            null,
            cancellationToken);

    /// <summary>Removes all items outside a range, and returns how many.</summary>
    /// <remarks>
    /// Outside a transaction, more than 2,048 items are removed in several commits. Items that are added at a trimmed
    /// end between those commits are removed too.
    /// </remarks>
    /// <param name="keep">The positions to keep, such as <c>^100..</c> for the last hundred.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async ValueTask<long> TrimAsync(Range keep, CancellationToken cancellationToken = default)
    {
        long total = 0;
        Ends? target = null;
        while (true)
        {
            (Ends kept, int removed) = await _scope.RunAsync(StepAsync, cancellationToken).ConfigureAwait(false);
            target = kept;
            total += removed;
            if (removed < TrimStepItems)
            {
                return total;
            }
        }

        async ValueTask<(Ends, int)> StepAsync(Transaction tx)
        {
            tx.ThrowIfReadOnly();
            (long start, long end) = await EndsAsync(tx, cancellationToken).ConfigureAwait(false);
            Ends kept = target ?? Unbounded(Select(new Ends(start, end), keep), start, end);
            int removed = 0;
            for (; removed < TrimStepItems && start < end && (start < kept.Start || end > kept.End); removed++)
            {
                tx.Delete(KeyOf(end > kept.End ? --end : start++));
            }

            if (removed > 0)
            {
                SetEnds(tx, new Ends(start, end));
            }

            return (kept, removed);
        }
    }

    // An end with nothing to remove is left alone in later steps, whatever is added there.
    private static Ends Unbounded(Ends kept, long start, long end) =>
        new(kept.Start == start ? long.MinValue : kept.Start, kept.End == end ? long.MaxValue : kept.End);

    private static Ends Select(Ends ends, Range range)
    {
        long start = NumberOf(range.Start);
        return new Ends(start, Math.Max(start, NumberOf(range.End)));

        long NumberOf(Index index) =>
            Math.Clamp(index.IsFromEnd ? ends.End - index.Value : ends.Start + index.Value, ends.Start, ends.End);
    }

    private ValueTask<long> AddAsync(T item, bool atEnd, CancellationToken token)
    {
        // It takes its place among the adds at once, even if the form of the value is not known yet.
        Task<byte[]> encoding = _stored.Policy
            .EncodeAsync(_codec, item ?? throw new ArgumentNullException(nameof(item)), token).AsTask();
        return _scope.UpdateAsync(
            _stored.Keys.State,
            _stored.Keys,
            async tx =>
            {
                byte[] value = await encoding.ConfigureAwait(false);
                (long start, long end) = await EndsAsync(tx, token).ConfigureAwait(false);
                await _stored.OpenOrCreateAsync(tx, null, token).ConfigureAwait(false);
                tx.Put(KeyOf(atEnd ? end++ : --start), value);
                SetEnds(tx, new Ends(start, end));
                return end - start;
            },
            token);
    }

    private ValueTask<(bool Found, T Item)> TakeAsync(bool atEnd, bool removes, CancellationToken token)
    {
        return removes
            ? _scope.UpdateAsync(_stored.Keys.State, _stored.Keys, TakeInAsync, token)
            : _scope.ReadAsync(TakeInAsync, token);

        async ValueTask<(bool, T)> TakeInAsync(Transaction tx)
        {
            CollectionKeys keys = _stored.Keys;
            await tx.PrefetchEndAsync(KeyRange.Of(keys.Entries), atEnd, [keys.Definition, keys.State], token)
                .ConfigureAwait(false);
            (long start, long end) = await EndsAsync(tx, token).ConfigureAwait(false);
            if (start == end)
            {
                return default;
            }

            long number = atEnd ? --end : start++;
            byte[] key = KeyOf(number);
            KeyValue found = await tx.GetAsync(key, token).ConfigureAwait(false)
                ?? throw new CollectionDecodeException(
                    _stored.Name, $"{number}", new FormatException("The item was deleted outside of the list."));
            T item = Decode(found);
            if (removes)
            {
                tx.Delete(key);
                SetEnds(tx, new Ends(start, end));
            }

            return (true, item);
        }
    }

    private async ValueTask<Ends> EndsAsync(Transaction tx, CancellationToken token) =>
        _stored.EndsOf(await _stored.GetStateAsync(tx, token).ConfigureAwait(false));

    private void SetEnds(Transaction tx, Ends ends)
    {
        tx.Put(_stored.Keys.State, StateCodec.Encode(ends));
        tx.ContendFor(_stored.Keys.State, _stored.Keys.Lines);
    }

    private byte[] KeyOf(long number) => _stored.Keys.Entry(KeyEncoding.Encode(number));

    private T Decode(KeyValue item) =>
        _stored.Decode(_codec, item.Key.Span[_stored.Keys.Entries.Length..], item.Value.Span);
}
