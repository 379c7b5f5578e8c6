namespace HarmonyDB.Collections;

/// <summary>Chooses the lines in which some calls wait for their <see cref="Turn"/>. Pure.</summary>
internal static class TurnLines
{
    // Beyond so many, a line that only one call of several writes is not worth a ticket.
    private const int FewLines = 16;

    /// <param name="calls">The lines of each call, beginning with the next one.</param>
    /// <param name="lossesInTurn">How often that one has lost although it had a turn.</param>
    public static Line[] Choose(IReadOnlyList<Line[]> calls, int lossesInTurn)
    {
        List<(Line Line, int Calls)> all =
        [
            .. calls.SelectMany(lines => lines)
                .GroupBy(line => line.Tickets.Start, (_, same) => (Join(same), same.Count()), ByteOrder.Instance),
        ];

        // Many transactions read an entry that hardly ever changes, or scan a collection. They must not queue for it.
        IEnumerable<Line> written = all
            .Where(each => each.Line.IsWritten && (all.Count <= FewLines || calls.Count == 1 || each.Calls > 1))
            .OrderByDescending(each => each.Calls)
            .Select(each => each.Line.IsWide ? each.Line with { Use = LineUse.Writes } : each.Line);
        if (lossesInTurn == 0 && written.Take(Turn.MaxLines).ToArray() is [_, ..] likely)
        {
            return likely;
        }

        // A call with more lines than a turn can have tries other ones each time.
        Line[] own = calls[0];
        int first = own.Length <= Turn.MaxLines ? 0 : lossesInTurn * Turn.MaxLines % own.Length;
        return
        [
            .. own[first..].Concat(own[..first]).Concat(written)
                .DistinctBy(line => line.Tickets.Start, ByteOrder.Instance).Take(Turn.MaxLines),
        ];
    }

    private static Line Join(IEnumerable<Line> same) =>
        same.Aggregate((joined, line) => joined with { Use = joined.Use | line.Use });
}
