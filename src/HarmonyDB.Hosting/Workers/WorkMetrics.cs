using System.Diagnostics;
using System.Diagnostics.Metrics;
using HarmonyDB.Client;

namespace HarmonyDB.Hosting;

/// <summary>
/// Measures the attempts that this process makes. docs/reference/metrics-and-events.md lists the instruments.
/// </summary>
internal static class WorkMetrics
{
    /// <summary>The tag of a job's name. Prometheus has its own label <c>job</c>.</summary>
    public const string JobTag = "job_name";

    private static readonly Meter Meter = new("HarmonyDB");

    private static readonly Histogram<double> ItemDuration = Meter.CreateLongDuration(
        "harmonydb.queue.attempt.duration", "Time of an attempt at an item or a reminder, by outcome.");

    private static readonly Counter<long> JobAttempts = Meter.CreateCounter<long>(
        "harmonydb.job.attempts", "{attempt}", "Attempts of a job that have ended, by outcome.");

    private static readonly Histogram<double> JobDuration =
        Meter.CreateLongDuration("harmonydb.job.duration", "Time of an attempt of a job, by outcome.");

    public static void ItemEnded(string queue, string outcome, TimeSpan duration) =>
        ItemDuration.Record(duration.TotalSeconds, new("queue", queue), new("outcome", outcome));

    public static void JobEnded(string? database, string job, string outcome, TimeSpan duration)
    {
        TagList tags = TagsOf(database, JobTag, job);
        tags.Add("outcome", outcome);
        JobAttempts.Add(1, tags);
        JobDuration.Record(Math.Max(0, duration.TotalSeconds), tags);
    }

    public static TagList TagsOf(string? database, string tag, string name) => database is null
        ? new() { { tag, name } }
        : new() { { "database", database }, { tag, name } };
}
