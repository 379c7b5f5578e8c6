using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Makes commits give way to those who wait for a <see cref="Turn"/>. Thread-safe.</summary>
/// <remarks>
/// Without contention, one comparison covers all lines of a collection. For a while after any loss, each written line
/// has its own, so that one busy entry does not hold up the others.
/// </remarks>
internal sealed class LineGuards(IHarmonyDb database, TimeProvider clock)
{
    private const int MaxLines = 64;

    private static readonly TimeSpan ExactFor = TimeSpan.FromSeconds(5);

    // etcd counts the comparisons of a nested transaction in full.
    private readonly int _maxGuards =
        database is IOwnDatabase { Versions: not null } ? ReadSet.MaxGuards : CommitRequest.MaxPlainGuards;

    private long _lostAt = long.MinValue;

    public void NoteLoss() => Volatile.Write(ref _lostAt, clock.GetTimestamp());

    /// <summary>Adds the comparisons for the written lines outside of a turn, as far as they fit.</summary>
    public void AddTo(List<TxnCompare> guards, TouchedLines lines, Turn? turn, bool isQueued)
    {
        long lostAt = Volatile.Read(ref _lostAt);
        int room = Math.Clamp(_maxGuards - guards.Count, 0, MaxLines);
        if (isQueued || (lostAt != long.MinValue && clock.GetElapsedTime(lostAt) < ExactFor))
        {
            guards.AddRange(lines.All.Where(line => line.IsWritten && turn?.Holds(line) != true)
                .Take(room).Select(Turn.IsFree));
            return;
        }

        for (int i = 0; i < Math.Min(room, lines.WrittenPrefixes.Count); i++)
        {
            guards.Add(Turn.IsEmpty(KeyRange.Of(lines.WrittenPrefixes[i])));
        }
    }
}
