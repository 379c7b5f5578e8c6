using Akka.Configuration;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>The setting that comes from the host's configuration, where a test can set it for an application.</summary>
/// <param name="serviceOf">Resolves a service of the host; null if there is none.</param>
internal sealed class HostConfiguration(Func<Type, object?> serviceOf)
{
    private readonly string? _temporary = (serviceOf(typeof(IConfiguration)) as IConfiguration)?["Harmony:Temporary"];

    /// <summary><c>Harmony:Temporary</c> as a default for a database. The value is checked with all others.</summary>
    public Config DefaultsOf(string? database) => _temporary is [_, ..] value
        ? HarmonyConfig.Parse($"{HarmonyDbOptions.SectionOf(database)}.temporary = {HarmonyDbOptions.Quote(value)}")
        : Config.Empty;

    /// <summary>Warns if the setting has made a database temporary where the host does not seem to be a test.</summary>
    public void WarnInProduction(HarmonySettings settings)
    {
        if (settings.IsTemporary && _temporary is [_, ..]
            && serviceOf(typeof(IHostEnvironment)) is IHostEnvironment environment && environment.IsProduction())
        {
            (serviceOf(typeof(ILoggerFactory)) as ILoggerFactory)?.CreateLogger("HarmonyDB").LogWarning(
                "Harmony:Temporary is set, and the host's environment is Production. The database starts empty, and "
                + "all its data is deleted when it stops. Remove the setting, or give a test another environment.");
        }
    }
}
