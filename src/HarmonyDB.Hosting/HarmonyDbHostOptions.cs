using Akka.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>How a node lives in a generic host.</summary>
public sealed class HarmonyDbHostOptions
{
    /// <summary>
    /// A <c>harmony</c> section, and an <c>akka</c> section if the defaults do not do, for an ActorSystem that this
    /// node alone uses. Null, the default, if the host has registered an <c>ActorSystem</c> whose configuration has the
    /// section.
    /// </summary>
    public Config? Configuration { get; set; }

    /// <summary>
    /// The servers that have the data, as for <see cref="HarmonyDbOptions.ConnectionString"/>. With it the host needs
    /// neither <see cref="Configuration"/> nor an <c>ActorSystem</c>; the HOCON of the host's own system overrides it.
    /// Default: <c>ConnectionStrings:harmony</c> or <c>Harmony:ConnectionString</c> of the host's configuration.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// Whether a node failure stops the host and sets <see cref="Environment.ExitCode"/> to 1 if it is 0, so that a
    /// supervisor sees the failure. Default: true.
    /// </summary>
    public bool StopsHostOnFailure { get; set; } = true;

    /// <summary>
    /// How long after SIGTERM or Ctrl+C watches end, and the database stops unless the host is stopping it: 0 to 1 day.
    /// It never ends within a busy worker's <c>DrainTimeout</c>. Of several databases, the longest that is set applies.
    /// Null, the default, is two thirds of the host's <c>ShutdownTimeout</c>.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is outside that range.</exception>
    public TimeSpan? StopDeadline { get; set => field = SignalledStop.Valid(value); }

    internal bool RequiresConnectionString { get => field || ConnectionString is not null; private set; }

    /// <inheritdoc cref="HarmonyDbOptions.RequireConnectionString"/>
    public void RequireConnectionString(string? value)
    {
        ConnectionString = value ?? ConnectionString;
        RequiresConnectionString = true;
    }
}
