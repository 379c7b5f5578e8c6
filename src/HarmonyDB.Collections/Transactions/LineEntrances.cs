using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Keeps the stored lines of <see cref="Turn"/>s short, since each waiter reads all tickets ahead of it. The other
/// transactions of this process wait in memory, in front of the busiest of their lines. Thread-safe.
/// </summary>
internal sealed class LineEntrances
{
    private readonly Dictionary<byte[], Entrance> _entrances = new(ByteOrder.Instance);

    /// <summary>Runs a wait in the stored lines for the time that is left, unless there is too little.</summary>
    public async Task EnterAsync(
        IReadOnlyList<KeyRange> lines, Func<TimeSpan, Task> waitInLines, TimeSpan timeout, CancellationToken token)
    {
        PermitGate gate;
        lock (_entrances)
        {
            gate = lines.Select(Join).ToArray().MaxBy(entrance => entrance.Contenders)!.Gate;
        }

        try
        {
            using PermitGate.Pass? pass =
                await gate.EnterAsync(Lane.Transactions, 1, timeout, null, token).ConfigureAwait(false);
            if (pass?.TimeLeft is { Ticks: > 0 } left)
            {
                await waitInLines(left).ConfigureAwait(false);
            }
        }
        finally
        {
            lock (_entrances)
            {
                foreach (KeyRange line in lines)
                {
                    if (--_entrances[line.Start].Contenders == 0)
                    {
                        _entrances.Remove(line.Start);
                    }
                }
            }
        }
    }

    private Entrance Join(KeyRange line)
    {
        Entrance entrance = _entrances.GetValueOrDefault(line.Start) ?? (_entrances[line.Start] = new());
        entrance.Contenders++;
        return entrance;
    }

    private sealed class Entrance
    {
        public int Contenders { get; set; }

        public PermitGate Gate => field ??= new(Budgets.TurnsPerLine, Budgets.TurnsPerLine);
    }
}
