using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;

namespace HarmonyDB.Coordination;

/// <summary>The settings of a lease's section. Leases with equal settings share a session.</summary>
/// <param name="Database">The database's name; null for the unnamed one.</param>
/// <param name="KeyPrefix">What precedes a lease's name in its key.</param>
/// <param name="HeartbeatInterval">The time between two renewals.</param>
/// <param name="HeartbeatTimeout">The session's time to live in the database.</param>
/// <param name="OperationTimeout">The longest that acquiring or releasing takes.</param>
internal sealed record HarmonyLeaseSettings(
    string? Database, string KeyPrefix, TimeSpan HeartbeatInterval, TimeSpan HeartbeatTimeout,
    TimeSpan OperationTimeout)
{
    /// <summary>How long a holder trusts a renewal, from when it sent it.</summary>
    public TimeSpan Validity => HeartbeatTimeout * LeaseRenewer.TrustedShare;

    /// <summary>Reads a section and adds its problems to a list, each after the given text.</summary>
    public static HarmonyLeaseSettings From(Config section, string intro, List<string> problems)
    {
        var reader = new SettingsReader(
            section.WithFallback(HarmonyLease.DefaultConfig.GetConfig(HarmonyLease.ConfigPath)));
        var settings = new HarmonyLeaseSettings(
            reader.Text("database") is [_, ..] database ? database : null,
            reader.Text("key-prefix"),
            reader.Duration("heartbeat-interval", TimeSpan.FromMilliseconds(50), TimeSpan.FromHours(1)),
            reader.Duration("heartbeat-timeout", TimeSpan.FromSeconds(1), TimeSpan.FromDays(1)),
            reader.Duration("lease-operation-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)));
        if (reader.Problems is [] && 2 * settings.HeartbeatInterval >= settings.HeartbeatTimeout)
        {
            reader.Problems.Add("heartbeat-interval must be less than half of heartbeat-timeout. Lower it.");
        }

        if (DatabaseSetup.ProblemOfName(settings.Database) is { } problem)
        {
            reader.Problems.Add($"database: {problem}");
        }

        if (settings.KeyPrefix.Length == 0)
        {
            reader.Problems.Add("key-prefix is empty. Set it to a prefix that no other keys have.");
        }

        problems.AddRange(reader.Problems.Select(text => intro + text));
        return settings;
    }
}
