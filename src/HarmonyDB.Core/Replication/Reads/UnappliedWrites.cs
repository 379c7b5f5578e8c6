using HarmonyDB.Client;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>The footprints of the log's last entries, in at most 2 MiB. Immutable, so readers need no lock.</summary>
/// <param name="first">The index of the first of them.</param>
/// <param name="footprints">One for each entry.</param>
internal sealed class UnappliedWrites(ulong first, Footprint[] footprints)
{
    public const int MaxEntries = 256;

    /// <summary>No footprints. An entry without one concerns every read.</summary>
    public static UnappliedWrites Unknown { get; } = new(0, []);

    private ulong End => first + (ulong)footprints.Length;

    /// <summary>
    /// Returns a copy with new entries, which overwrite any from their first index on. Entries that are applied are
    /// dropped.
    /// </summary>
    public UnappliedWrites With(IReadOnlyList<Entry> entries, LogIndex applied)
    {
        ulong from = entries[0].Index.Value;
        ulong kept = Math.Max(first, applied.Value + 1);
        ReadOnlySpan<Footprint> before =
            kept < from && from <= End ? footprints.AsSpan((int)(kept - first), (int)(from - kept)) : [];
        return before.Length + entries.Count > MaxEntries
            ? Unknown
            : new(from - (ulong)before.Length, [.. before, .. entries.Select(Footprint.Of)]);
    }

    /// <summary>Whether an entry after one index, and up to another, may change the result of a read.</summary>
    public bool Concern(in ReadScope read, ulong applied, ulong through)
    {
        for (ulong index = applied + 1; index <= through; index++)
        {
            if (index < first || index >= End || footprints[index - first].Concerns(read))
            {
                return true;
            }
        }

        return false;
    }
}
