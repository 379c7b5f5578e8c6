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
    /// Whether a node failure stops the host and sets <see cref="Environment.ExitCode"/> to 1 if it is 0, so that a
    /// supervisor sees the failure. Default: true.
    /// </summary>
    public bool StopsHostOnFailure { get; set; } = true;
}
