using System.Collections.Concurrent;
using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;

namespace HarmonyDB.Faults.Day;

/// <summary>Samples the first node's private memory each second, and prints all nodes' usage each minute.</summary>
internal sealed class MemoryMeter : IDisposable
{
    private readonly ConcurrentQueue<Sample> _samples = [];
    private readonly Timer _sampler;
    private readonly Timer _printer;

    public MemoryMeter(DayNode[] nodes, Timeline timeline)
    {
        var minute = TimeSpan.FromMinutes(1);
        _sampler = new Timer(_ => Take(nodes[0], timeline.Elapsed), null, TimeSpan.Zero, TimeSpan.FromSeconds(1));
        _printer = new Timer(_ => Array.ForEach(nodes, node => Print(node, timeline)), null, minute, minute);
    }

    /// <summary>
    /// The mean of a run's last sixth, divided by that of its third sixth: minutes 50 to 60 and 20 to 30 of an hour.
    /// Null unless one process lived through both.
    /// </summary>
    public double? Growth(TimeSpan length)
    {
        Sample[] early = Between(length / 3, length / 2), late = Between(length * 5 / 6, length);
        return early is [var first, ..] && late is [.., var last] && first.ProcessId == last.ProcessId
            ? late.Average(sample => sample.Bytes) / early.Average(sample => sample.Bytes)
            : null;
    }

    public void Dispose()
    {
        _sampler.Dispose();
        _printer.Dispose();
    }

    private static void Print(DayNode node, Timeline timeline)
    {
        if (node.Status is ShopStatus status && Stopwatch.GetElapsedTime(status.At) < TimeSpan.FromSeconds(5))
        {
            timeline.Say($"memory of {node.Name}: private {status.PrivateBytes >> 20} MiB, "
                + $"GC heap {status.HeapBytes >> 20} MiB; store {status.StoreBytes >> 20} MiB, "
                + $"CPU {status.CpuTime.TotalSeconds:F1} s, {status.Health}");
        }
    }

    private void Take(DayNode node, TimeSpan at)
    {
        if (node is { Status: { } status, Process: { } process })
        {
            _samples.Enqueue(new Sample(at, process.Id, status.PrivateBytes));
        }
    }

    private Sample[] Between(TimeSpan from, TimeSpan to) => [.. _samples.Where(s => s.At >= from && s.At < to)];

    private readonly record struct Sample(TimeSpan At, int ProcessId, long Bytes);
}
