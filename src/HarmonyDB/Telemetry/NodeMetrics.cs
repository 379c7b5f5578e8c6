using System.Diagnostics.Metrics;
using HarmonyDB.Replication;

namespace HarmonyDB.Telemetry;

/// <summary>The instruments of the meter <c>HarmonyDB</c> (System.Diagnostics.Metrics); docs/operations.md lists them. Safe for use from any thread.</summary>
internal static class NodeMetrics
{
    /// <summary>Name of the meter.</summary>
    public const string MeterName = "HarmonyDB";

    private static readonly Meter Meter = new(MeterName);
    private static readonly Histogram<double> FlushDuration = Meter.CreateHistogram<double>("harmonydb.log.flush.duration", "s", "Duration of a flush of the log.");
    private static readonly Histogram<double> StallDuration = Meter.CreateHistogram<double>(
        "harmonydb.disk.stall.duration", "s", "Duration of a write or flush that took longer than harmony.log.stall-threshold, by part.");
    private static readonly Histogram<double> TickDelay = Meter.CreateHistogram<double>("harmonydb.raft.tick.delay", "s", "How late the timer of the raft actor rang.");
    private static readonly Counter<long> Full = Meter.CreateCounter<long>("harmonydb.disk.full", "{time}", "Times that the disk was found full, by part.");
    private static readonly Histogram<double> ApplyDuration = Meter.CreateHistogram<double>(
        "harmonydb.store.apply.duration", "s", "How long it took to apply the log entries that had gathered, in one transaction of the store.");
    private static readonly Counter<long> Slow = Meter.CreateCounter<long>(
        "harmonydb.operations.slow", "{operation}", "Batches of writes, linearizable reads, and writes that failed, that took longer than harmony.slow-operation-threshold.");

    private static readonly Counter<long> Campaigns = Meter.CreateCounter<long>(
        "harmonydb.raft.campaigns", "{campaign}", "Campaigns that this node has started.");

    private static readonly Histogram<double> CampaignDuration = Meter.CreateHistogram<double>(
        "harmonydb.raft.campaign.duration", "s", "Time from the start of a campaign to its end, by outcome.");

    private static readonly Histogram<double> BootstrapDuration = Meter.CreateHistogram<double>(
        "harmonydb.bootstrap.duration", "s", "Time that an uninitialized node took to become a member.");

    // Counted while a data folder is opened, when nobody listens yet.
    private static readonly long[] QuarantinedFiles = new long[Enum.GetValues<DiskPart>().Length];
    private static long _cutBytes;
    private static int _watchers;

    static NodeMetrics()
    {
        Meter.CreateObservableCounter("harmonydb.log.cut", () => Volatile.Read(ref _cutBytes), "By", "Bytes of torn tails that were cut from the log.");
        Meter.CreateObservableCounter(
            "harmonydb.damage.quarantined",
            () => Enum.GetValues<DiskPart>().Select(part => new Measurement<long>(Volatile.Read(ref QuarantinedFiles[(int)part]), Tag(part))),
            "{file}",
            "Files that were damaged and set aside, by part.");
        Meter.CreateObservableUpDownCounter("harmonydb.watch.watchers", () => Volatile.Read(ref _watchers), "{watch}", "Watches that are open in this process.");
    }

    /// <summary>Whether somebody wants to know how long applying takes; if not, no clock is read for it.</summary>
    public static bool TimesApply => ApplyDuration.Enabled;

    /// <summary>Entries were applied.</summary>
    public static void Applied(TimeSpan took) => ApplyDuration.Record(took.TotalSeconds);

    /// <summary>The node has started a campaign.</summary>
    public static void CampaignStarted() => Campaigns.Add(1);

    /// <summary>The campaign has ended.</summary>
    public static void CampaignEnded(TimeSpan took, bool won) =>
        CampaignDuration.Record(took.TotalSeconds, new KeyValuePair<string, object?>("outcome", won ? "won" : "lost"));

    /// <summary>An uninitialized node has become a member.</summary>
    public static void Bootstrapped(TimeSpan took) => BootstrapDuration.Record(took.TotalSeconds);

    /// <summary>An operation took long.</summary>
    public static void SlowOperation() => Slow.Add(1);

    /// <summary>A watch was opened, or has ended.</summary>
    public static void WatchersChanged(int by) => Interlocked.Add(ref _watchers, by);

    /// <summary>A flush of the log is done.</summary>
    public static void Flushed(TimeSpan took) => FlushDuration.Record(took.TotalSeconds);

    /// <summary>A write or flush took too long.</summary>
    public static void Stalled(DiskPart part, TimeSpan took) =>
        StallDuration.Record(took.TotalSeconds, Tag(part));

    /// <summary>RaftActor's timer rang, so late.</summary>
    public static void Ticked(TimeSpan late) => TickDelay.Record(late.TotalSeconds);

    /// <summary>The disk was found full, or has space again.</summary>
    public static void DiskFull(DiskPart part, bool isFull)
    {
        if (isFull)
        {
            Full.Add(1, Tag(part));
        }
    }

    /// <summary>A torn tail was cut.</summary>
    public static void TailCut(long bytes) => Interlocked.Add(ref _cutBytes, bytes);

    /// <summary>A damaged file was set aside.</summary>
    public static void FileQuarantined(DiskPart part) => Interlocked.Increment(ref QuarantinedFiles[(int)part]);

    private static KeyValuePair<string, object?> Tag(DiskPart part) => new("part", part.ToString().ToLowerInvariant());
}
