namespace HarmonyDB.Storage.Tree;

/// <summary>Remembers how many entries lie below adjacent children of committed branches, for one open store.</summary>
/// <remarks>
/// A committed page never changes, and its number is reused only by a later transaction. So a count is never wrong, and
/// no write has to remove it. Thread-safe without a lock. The table takes 320 KiB, from its first use on.
/// </remarks>
/// <param name="sets">The number of sets, each of which holds four counts.</param>
internal sealed class SubtreeCounts(int sets = 2048)
{
    private const int Ways = 4;

    private Slot[]? _slots;

    // Selects the count to replace. An increment that a race loses does no harm.
    private uint _replacements;

    internal bool TryGet(in Key key, out long count)
    {
        foreach (ref Slot slot in SetOf(Volatile.Read(ref _slots), key))
        {
            if (slot.TryRead(key, out count))
            {
                return true;
            }
        }

        count = 0;
        return false;
    }

    /// <summary>Remembers a count, unless another thread is writing to its place.</summary>
    internal void Add(in Key key, long count)
    {
        if (Volatile.Read(ref _slots) is null)
        {
            Interlocked.CompareExchange(ref _slots, new Slot[sets * Ways], null);
        }

        Span<Slot> set = SetOf(_slots, key);
        int way = 0;
        while (way < Ways && set[way].IsUsed)
        {
            way++;
        }

        set[way < Ways ? way : (int)(Mix(_replacements++) % Ways)].TryWrite(key, count);
    }

    private static uint Mix(ulong value) => (uint)((value * 0x9E3779B97F4A7C15) >> 32);

    private Span<Slot> SetOf(Slot[]? slots, in Key key)
    {
        uint hash = Mix(Mix(Mix(key.PageId) ^ key.Transaction) ^ (((ulong)key.From << 16) + (ulong)key.To));
        return slots is null ? [] : slots.AsSpan((int)(hash % (uint)sets) * Ways, Ways);
    }

    /// <summary>Adjacent children of one version of a branch.</summary>
    /// <param name="PageId">The branch.</param>
    /// <param name="Transaction">The committed transaction that wrote it.</param>
    /// <param name="From">The first child's slot.</param>
    /// <param name="To">The slot after the last child.</param>
    internal readonly record struct Key(ulong PageId, ulong Transaction, int From, int To);

    // A sequence lock: the version is odd during a write, and a read counts only if the version has not changed.
    private struct Slot
    {
        private long _version;
        private Key _key;
        private long _count;

        internal readonly bool IsUsed => _version != 0;

        internal bool TryRead(in Key key, out long count)
        {
            long version = Volatile.Read(ref _version);
            bool matches = _key == key;
            count = _count;
            Volatile.ReadBarrier();
            return matches && (version & 1) == 0 && Volatile.Read(ref _version) == version;
        }

        internal void TryWrite(in Key key, long count)
        {
            long version = Volatile.Read(ref _version) & ~1L;
            if (Interlocked.CompareExchange(ref _version, version + 1, version) == version)
            {
                _key = key;
                _count = count;
                Volatile.Write(ref _version, version + 2);
            }
        }
    }
}
