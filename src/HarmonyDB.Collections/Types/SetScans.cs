using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Scans the union, the intersection and the difference of two sets, in the order of their members.</summary>
internal static class SetScans
{
    /// <summary>Begins such a scan; after <paramref name="last"/> if it continues one.</summary>
    public delegate ValueTask<ScanStep<ScannedEntry>> Opener(
        Transaction tx, StoredCollection left, StoredCollection right, ScannedEntry? last, CancellationToken token);

    public static async ValueTask<ScanStep<ScannedEntry>> OpenUnionAsync(
        Transaction tx, StoredCollection left, StoredCollection right, ScannedEntry? last, CancellationToken token)
    {
        Bounds<byte[]> rest = default(Bounds<byte[]>).Past(last);
        ScanStep<ScannedEntry> nextLeft = await left.OpenScanAsync(tx, null, rest, token).ConfigureAwait(false);
        ScanStep<ScannedEntry> nextRight = await right.OpenScanAsync(tx, null, rest, token).ConfigureAwait(false);
        (bool Found, ScannedEntry Item) ofLeft = default;
        (bool Found, ScannedEntry Item) ofRight = default;
        int order = 0;
        return async () =>
        {
            ofLeft = order <= 0 ? await nextLeft().ConfigureAwait(false) : ofLeft;
            ofRight = order >= 0 ? await nextRight().ConfigureAwait(false) : ofRight;
            order = !ofLeft.Found ? 1
                : !ofRight.Found ? -1
                : ofLeft.Item.Key.Span.SequenceCompareTo(ofRight.Item.Key.Span);
            return order <= 0 ? ofLeft : ofRight;
        };
    }

    public static ValueTask<ScanStep<ScannedEntry>> OpenIntersectionAsync(
        Transaction tx, StoredCollection left, StoredCollection right, ScannedEntry? last, CancellationToken token) =>
        new Probes(tx, left, right, wantsBoth: true, token).OpenAsync(last);

    public static ValueTask<ScanStep<ScannedEntry>> OpenDifferenceAsync(
        Transaction tx, StoredCollection left, StoredCollection right, ScannedEntry? last, CancellationToken token) =>
        new Probes(tx, left, right, wantsBoth: false, token).OpenAsync(last);

    // Reads a run of one set's members, and looks each up in the other. For an intersection the sets then change
    // places, so it ends within twice the members of the smaller one.
    private sealed class Probes(
        Transaction tx, StoredCollection walked, StoredCollection probed, bool wantsBoth, CancellationToken token)
    {
        private const int FirstRunMembers = 32;
        private const int MaxRunMembers = 1024;
        private const int MaxGuardedMisses = 32;

        private readonly WriteBuffer _writes = tx.Writes.Freeze();
        private RangeCursor _cursor = null!;
        private ReadOnlyMemory<byte>? _last;
        private int _runs;
        private int _leftInRun;
        private long _misses;
        private byte[] _lastMiss = [];

        public async ValueTask<ScanStep<ScannedEntry>> OpenAsync(ScannedEntry? last)
        {
            _last = last?.Key;
            BeginRun();
            await _cursor.BeginWithAsync([walked.Keys.Definition, probed.Keys.Definition], token).ConfigureAwait(false);
            await walked.OpenWithAsync(tx, _cursor, token).ConfigureAwait(false);
            await probed.OpenWithAsync(tx, _cursor, token).ConfigureAwait(false);
            return NextAsync;
        }

        private void BeginRun()
        {
            // Both sets have a run of each length.
            _leftInRun = Math.Min(MaxRunMembers, FirstRunMembers << Math.Min(_runs++ / 2, 16));
            var range = KeyRange.Of(walked.Keys.Entries);
            _cursor = new RangeCursor(
                tx,
                _last is { } last ? range.After(walked.Keys.Entry(last.Span)) : range,
                guards: ScanGuards.Range,
                demand: new(wantsBoth ? _leftInRun : int.MaxValue, TakesAll: wantsBoth) { FirstKeys = _leftInRun },
                link: new(probed.Keys.Entries, walked.Keys.Entries.Length),
                writes: _writes);
        }

        private async ValueTask<(bool, ScannedEntry)> NextAsync()
        {
            while (true)
            {
                if (wantsBoth && _leftInRun <= 0 && _cursor.HasMore)
                {
                    (walked, probed) = (probed, walked);
                    BeginRun();
                }

                if (await _cursor.NextAsync(token).ConfigureAwait(false) is not { } next)
                {
                    return default;
                }

                ReadOnlyMemory<byte> member = next.Key[walked.Keys.Entries.Length..];
                _last = member;
                _leftInRun--;
                if (await IsInOtherAsync(next, member).ConfigureAwait(false) == wantsBoth
                    && _cursor.Current(next) is not null)
                {
                    // The guard of the range would miss its delete, which matters only for a member of the result.
                    if (tx.Mode == TransactionMode.Guarded && next.ModRevision != 0)
                    {
                        tx.Guard(next.Key.ToArray(), next);
                    }

                    return (true, new ScannedEntry(member, member, default));
                }
            }
        }

        private async ValueTask<bool> IsInOtherAsync(KeyValue next, ReadOnlyMemory<byte> member)
        {
            if (tx.Mode == TransactionMode.ReadOnly && !tx.Hides(probed.Keys.Entries)
                && _cursor.TryGetTarget(next, out KeyValue? target))
            {
                return target is not null;
            }

            byte[] key = probed.Keys.Entry(member.Span);
            KeyValue? other = _writes.Find(key) is { } write
                ? write.View(key)
                : Guard(key, await _cursor.FollowAsync(next, key, token).ConfigureAwait(false));
            return other is not null && _cursor.Current(other) is not null;
        }

        // Each member of a difference has a guard of its own. In a long one, a range guards what the other set lacks.
        private KeyValue? Guard(byte[] key, KeyValue? found)
        {
            if (found is not null || wantsBoth || tx.Mode != TransactionMode.Guarded || ++_misses < MaxGuardedMisses)
            {
                return tx.Guard(key, found);
            }

            if (_misses == MaxGuardedMisses)
            {
                tx.Reads.Add(() => new KeyRange(key, [.. _lastMiss, 0]));
            }

            _lastMiss = key;
            return null;
        }
    }
}
