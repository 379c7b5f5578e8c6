using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;

namespace HarmonyDB.Faults.Day;

/// <summary>Samples the first node's live heap on request, and prints all nodes' usage each minute.</summary>
internal sealed class MemoryMeter : IDisposable
{
    private readonly List<Sample> _samples = [];
    private readonly Fleet _fleet;
    private readonly Timeline _timeline;
    private readonly Timer _printer;

    public MemoryMeter(Fleet fleet, Timeline timeline)
    {
        var minute = TimeSpan.FromMinutes(1);
        _fleet = fleet;
        _timeline = timeline;
        _printer = new Timer(_ => Array.ForEach(fleet.Nodes, Print), null, minute, minute);
    }

    /// <summary>
    /// The median from a run's last sixth on, divided by that of its third sixth: minutes 50 to 60 and 20 to 30 of an
    /// hour. Null unless one process lived through both.
    /// </summary>
    /// <remarks>The median ignores the few samples after a burst, whose buffers are still in pools.</remarks>
    public static double? Growth(IReadOnlyList<Sample> samples, TimeSpan length)
    {
        Sample[] early = [.. samples.Where(sample => sample.At >= length / 3 && sample.At < length / 2)];
        Sample[] late = [.. samples.Where(sample => sample.At >= length * 5 / 6)];
        return early is [var first, ..] && late is [.., var last] && first.ProcessId == last.ProcessId
            ? Median(late) / Median(early)
            : null;
    }

    /// <inheritdoc cref="Growth(IReadOnlyList{Sample}, TimeSpan)"/>
    public double? Growth(TimeSpan length) => Growth(_samples, length);

    /// <summary>Makes the first node collect all its garbage, which pauses it, and records what is left.</summary>
    public async Task SampleAsync()
    {
        DayNode node = _fleet.Nodes[0];
        long bytes = long.Parse(await _fleet.AskAsync(node, "live-heap"), provider: null);
        _samples.Add(new Sample(_timeline.Elapsed, node.Process!.Id, bytes));
        _timeline.Print($"live heap of {node.Name}: {bytes / (double)(1 << 20):F1} MiB");
    }

    public void Dispose() => _printer.Dispose();

    private static double Median(Sample[] samples) =>
        samples.Select(sample => sample.Bytes).Order().ElementAt(samples.Length / 2);

    private void Print(DayNode node)
    {
        if (node.Status is ShopStatus status && Stopwatch.GetElapsedTime(status.At) < TimeSpan.FromSeconds(5))
        {
            _timeline.Print($"memory of {node.Name}: private {status.PrivateBytes >> 20} MiB, "
                + $"GC heap {status.HeapBytes >> 20} MiB; store {status.StoreBytes >> 20} MiB, "
                + $"CPU {status.CpuTime.TotalSeconds:F1} s, {status.Health}");
        }
    }

    internal readonly record struct Sample(TimeSpan At, int ProcessId, long Bytes);
}
