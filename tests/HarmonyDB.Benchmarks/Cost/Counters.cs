using System.Diagnostics.Metrics;
using System.Reflection;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>The positions in a reading of <see cref="Counters"/>.</summary>
internal enum Counter
{
    Bytes,
    Pages,
    Entries,
    Messages,
    LogFlushes,
    StoreFlushes,
    CpuSeconds,
}

/// <summary>What this process has done so far.</summary>
internal sealed class Counters : IDisposable
{
    private const string LogFlush = "harmonydb.log.flush.duration";
    private const string StoreFlush = "harmonydb.store.flush.duration";

    private readonly PropertyInfo? _pages =
        Find("HarmonyDB.Storage.Tree.UncommittedPages, HarmonyDB.Storage", "CopiedPages");

    private readonly PropertyInfo? _messages = Find("HarmonyDB.Messages.PeerSerializer, HarmonyDB", "SentMessages");
    private readonly MeterListener _listener = new();
    private long _logFlushes;
    private long _storeFlushes;

    public Counters()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name is LogFlush or StoreFlush)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<double>((instrument, _, _, _) =>
            Interlocked.Increment(ref instrument.Name == LogFlush ? ref _logFlushes : ref _storeFlushes));
        _listener.Start();
    }

    /// <summary>A number for each <see cref="Counter"/>; NaN for one that the build lacks.</summary>
    public double[] Read(ulong entries) =>
    [
        GC.GetTotalAllocatedBytes(precise: true),
        ValueOf(_pages),
        entries,
        ValueOf(_messages),
        Volatile.Read(ref _logFlushes),
        Volatile.Read(ref _storeFlushes),
        Environment.CpuUsage.TotalTime.TotalSeconds,
    ];

    public void Dispose() => _listener.Dispose();

    // By name, since an older build may lack it.
    private static PropertyInfo? Find(string type, string name) =>
        Type.GetType(type)?.GetProperty(name, BindingFlags.Static | BindingFlags.NonPublic);

    private static double ValueOf(PropertyInfo? counter) => counter?.GetValue(null) is long count ? count : double.NaN;
}
