namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>Translates the tuning flags whose units or ranges differ from those of their settings.</summary>
internal static class EtcdTuning
{
    private const long DefaultElectionMilliseconds = 1000;
    private const long MaxElectionMilliseconds = 60_000;
    private const long MaxStreams = 1_000_000;

    public static void Translate(EtcdTranslation to)
    {
        TranslateTimeouts(to);
        TranslateCompaction(to);
        TranslateLogLevel(to);
        SetDuration(to, "harmony.watch.progress-interval", "watch-progress-notify-interval");
        SetDuration(to, "harmony.slow-operation-threshold", "warning-unary-request-duration");

        // For both, 0 is the default. A negative quota is none.
        if (to.Flags.Number("quota-backend-bytes") is > 0 and long quota)
        {
            to.Set("harmony.store.quota-bytes", "quota-backend-bytes", $"{quota}");
        }

        if (to.Flags.Number("max-concurrent-streams") is not 0 and long streams)
        {
            streams = Math.Min(streams, MaxStreams);
            to.Set("harmony.server.max-streams-per-connection", "max-concurrent-streams", $"{streams}");
        }
    }

    private static void TranslateTimeouts(EtcdTranslation to)
    {
        long? heartbeat = to.Flags.Number("heartbeat-interval");
        long? election = to.Flags.Number("election-timeout");
        if (heartbeat is not null)
        {
            // It was chosen to go with etcd's default timeout.
            election ??= DefaultElectionMilliseconds;
            to.Set("harmony.raft.heartbeat-interval", "heartbeat-interval", $"{heartbeat}ms");
        }

        if (election is { } shortest)
        {
            // etcd draws from one to two times its timeout.
            long longest = 2 * Math.Clamp(shortest, 0, MaxElectionMilliseconds / 2);
            to.Set("harmony.raft.election-timeout-min", "election-timeout", $"{shortest}ms");
            to.Set("harmony.raft.election-timeout-max", "election-timeout", $"{longest}ms");
        }
    }

    private static void TranslateCompaction(EtcdTranslation to)
    {
        string mode = to.Flags["auto-compaction-mode"] ?? "periodic";
        if (mode is not ("periodic" or "revision"))
        {
            to.Flags.Reject("auto-compaction-mode", "it must be periodic or revision");
        }
        else if (to.Flags["auto-compaction-retention"] is { } retention && !IsZero(retention))
        {
            bool isHours = mode == "periodic" && retention.All(char.IsAsciiDigit);
            to.Set("harmony.compaction.mode", "auto-compaction-mode", mode);
            to.Set("harmony.compaction.retention", "auto-compaction-retention", isHours ? $"{retention}h" : retention);
        }
        else if (to.Flags["auto-compaction-retention"] is not null)
        {
            to.Set("harmony.compaction.mode", "auto-compaction-retention", "off");
        }
        else if (to.Flags["auto-compaction-mode"] is not null)
        {
            // etcd's retention is 0 by default.
            to.Set("harmony.compaction.mode", "auto-compaction-mode", "off");
        }
    }

    private static void TranslateLogLevel(EtcdTranslation to)
    {
        string? given = to.Flags["debug"] == "true" ? "debug" : to.Flags["log-level"];
        string? level = given?.ToUpperInvariant() switch
        {
            "DEBUG" => "DEBUG",
            "INFO" => "INFO",
            "WARN" => "WARNING",
            "ERROR" or "PANIC" or "FATAL" => "ERROR",
            _ => null,
        };
        if (level is not null)
        {
            to.Set("akka.loglevel", "log-level", level);
        }
        else if (given is not null)
        {
            to.Flags.Reject("log-level", "it must be debug, info, warn, error, panic or fatal");
        }
    }

    // Zero is the default. In etcd's YAML file a duration is a number of nanoseconds.
    private static void SetDuration(EtcdTranslation to, string setting, string flag)
    {
        if (to.Flags[flag] is { } duration && !IsZero(duration))
        {
            to.Set(setting, flag, duration.All(char.IsAsciiDigit) ? $"{duration}ns" : duration);
        }
    }

    private static bool IsZero(string duration) => duration is "0" or "0s" or "0m" or "0h";
}
