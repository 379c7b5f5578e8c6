using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Computes the times of stored schedules.</summary>
internal static class JobSchedules
{
    public static Occurrence After(this JobSchedule schedule, DateTimeOffset time)
    {
        DateTimeOffset? due = CronSchedule.FromStored(schedule.Expression, schedule.TimeZone).NextAfter(time);
        return new Occurrence(schedule, time, due?.ToUniversalTime() ?? DateTimeOffset.MaxValue);
    }
}
