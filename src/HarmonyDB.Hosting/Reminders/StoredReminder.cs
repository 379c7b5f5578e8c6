using System.Text.Json.Serialization;
using Akka.Actor;

namespace HarmonyDB.Hosting;

/// <summary>A reminder as the item of a queue, stored as JSON.</summary>
/// <param name="Entity">The entity's id; null for an actor of the registry.</param>
/// <param name="Due">When this occurrence is scheduled. Retries do not move it.</param>
/// <param name="Period">The time between occurrences; null if it fires once or has a cron schedule.</param>
/// <param name="Serializer">The id of the Akka.NET serializer, unless it has a cron schedule.</param>
/// <param name="Manifest">Its manifest.</param>
/// <param name="Message">The serialized message.</param>
internal sealed record StoredReminder(
    string? Entity, DateTimeOffset Due, TimeSpan? Period, int Serializer, string Manifest, byte[] Message)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StoredCron? Cron { get; init; }

    // Release 0.3.0 would fire it once and delete it. With an unknown serializer it fails, and leaves it to others.
    public StoredReminder On(CronSchedule schedule) =>
        this with { Serializer = int.MinValue, Cron = new(schedule.StoredExpression, schedule.TimeZone, Serializer) };

    public object Read(ActorSystem system) =>
        PayloadCodec.Of(system).Read(Cron?.Serializer ?? Serializer, Manifest, Message);

    /// <summary>The first occurrence after this one and after a time; null if there is none.</summary>
    public StoredReminder? NextAfter(DateTimeOffset now)
    {
        if (Cron is not null)
        {
            return Cron.ToSchedule().NextAfter(now > Due ? now : Due) is { } next ? this with { Due = next } : null;
        }

        if (Period is not { Ticks: > 0 and var period })
        {
            return null;
        }

        long periods = (Math.Max(0, (now - Due).Ticks) / period) + 1;
        return this with { Due = Due.AddTicks(periods * period) };
    }
}

/// <summary>A cron schedule, and the serializer of its reminder's message.</summary>
internal sealed record StoredCron(string Expression, string TimeZone, int Serializer)
{
    public CronSchedule ToSchedule() => CronSchedule.FromStored(Expression, TimeZone);
}
