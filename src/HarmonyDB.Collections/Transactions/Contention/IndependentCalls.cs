namespace HarmonyDB.Collections;

/// <summary>
/// Finds queued calls that may run at the same time, such as the readers of one entry or the adds to one counter. Pure.
/// </summary>
internal static class IndependentCalls
{
    /// <summary>The most calls that it looks at.</summary>
    public const int MaxCalls = 1024;

    /// <summary>The first call, and the later ones that conflict with none that is chosen before them.</summary>
    public static List<QueuedCall> Among(IEnumerable<QueuedCall> waiting)
    {
        List<QueuedCall> chosen = [];
        Dictionary<byte[], LineUse> used = new(ByteOrder.Instance);
        bool hasSkippedOrdered = false;
        foreach (QueuedCall call in waiting.Take(MaxCalls))
        {
            if ((call.KeepsOrder && hasSkippedOrdered) || Conflicts(call, used))
            {
                hasSkippedOrdered |= call.KeepsOrder;
                continue;
            }

            chosen.Add(call);
            foreach (Line line in call.Lines)
            {
                used[line.Tickets.Start] = used.GetValueOrDefault(line.Tickets.Start) | line.Use;
            }
        }

        return chosen;
    }

    private static bool Conflicts(QueuedCall call, Dictionary<byte[], LineUse> used)
    {
        foreach (Line line in call.Lines)
        {
            if (line.ConflictsWith(used.GetValueOrDefault(line.Tickets.Start)))
            {
                return true;
            }
        }

        return false;
    }
}
