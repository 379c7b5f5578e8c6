using System.Diagnostics.Metrics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The instruments of the collections, in the meter <c>HarmonyDB</c>.</summary>
internal static class CollectionMetrics
{
    private static readonly Meter Meter = new("HarmonyDB");

    private static readonly Counter<long> Commits = Meter.CreateCounter<long>(
        "harmonydb.collections.commits", "{commit}", "Attempts to commit a transaction on collections, by outcome.");

    private static readonly Histogram<double> Duration = Meter.CreateDuration(
        "harmonydb.collections.transaction.duration", "Time of a transaction that wrote, with its retries.");

    private static readonly Histogram<double> AdmissionWait = Meter.CreateDuration(
        "harmonydb.collections.admission.wait", "Time that a transaction was held back by others in progress.");

    private static readonly Counter<long> Items = Meter.CreateCounter<long>(
        "harmonydb.queue.items", "{item}", "What happened to the items of a queue in this process, by event.");

    private static readonly Histogram<double> Wait = Meter.CreateDuration(
        "harmonydb.queue.wait", "Time from an item's due time to its claim.");

    public static void Commit(string outcome, int transactions = 1) =>
        Commits.Add(transactions, new KeyValuePair<string, object?>("outcome", outcome));

    public static void Transaction(TimeSpan duration) => Duration.Record(duration.TotalSeconds);

    public static void Held(TimeSpan wait) => AdmissionWait.Record(wait.TotalSeconds);

    public static void Item(string queue, string what) => Items.Add(1, new("queue", queue), new("event", what));

    public static void Waited(string queue, TimeSpan wait) =>
        Wait.Record(wait.TotalSeconds, new KeyValuePair<string, object?>("queue", queue));
}
