using Akka.Hosting;
using HarmonyDB.Archive;
using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>Adds continuous backup to a database of Akka.Hosting.</summary>
public static class HarmonyArchiveExtensions
{
    /// <summary>
    /// Uploads the database's writes to an archive within seconds, so that any second can be restored. Call it on every
    /// node. An archive that is down delays no write, and makes the database's health check Degraded.
    /// </summary>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="configure">
    /// Changes the settings of <c>harmony.archive</c>, once at the start. Bad ones fail the host's start.
    /// </param>
    /// <param name="database">The database's name; null for the unnamed one.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyArchive(
        this AkkaConfigurationBuilder builder, Action<ArchiveOptions>? configure = null, string? database = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        HostedDatabases.Of(builder).Checks.Require(database, nameof(WithHarmonyArchive));
        ArchiveSetup setup = builder.Setups.OfType<ArchiveSetup>().FirstOrDefault() ?? new ArchiveSetup();
        setup.Add(database, configure);
        return builder.AddSetup(setup);
    }
}
