using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>The configuration, the environment and the loggers of a host.</summary>
/// <param name="serviceOf">Resolves a service of the host; null if there is none.</param>
/// <param name="system">Returns the system that gets the warnings if the host has no logging provider.</param>
internal sealed class HostConfiguration(Func<Type, object?> serviceOf, Func<Akka.Actor.ActorSystem?>? system = null)
{
    private const string TemporaryKey = $"{OptionsSection.Name}:Temporary";

    /// <summary>The configuration; null if the host has none.</summary>
    public IConfiguration? Root => serviceOf(typeof(IConfiguration)) as IConfiguration;

    /// <summary>Whether the environment is Development.</summary>
    public bool IsDevelopment => Environment?.IsDevelopment() == true;

    /// <summary>Whether the environment is Production.</summary>
    public bool IsProduction => Environment?.IsProduction() == true;

    private IHostEnvironment? Environment => serviceOf(typeof(IHostEnvironment)) as IHostEnvironment;

    /// <summary><c>Harmony:Temporary</c> as a default for a database. The value is checked with all others.</summary>
    public Config DefaultsOf(string? database) => Root?[TemporaryKey] is [_, ..] value
        ? HarmonyConfig.Parse($"{HarmonyDbOptions.SectionOf(database)}.temporary = {HoconText.Quote(value)}")
        : Config.Empty;

    /// <summary>Logs a warning to the host's loggers.</summary>
    public void Warn(string text) => HostLoggers.Of(serviceOf, () => system?.Invoke())?
        .CreateLogger("HarmonyDB").LogWarning("{Text}", ConfigurationProblemException.Printable(text));

    /// <summary>Warns if nothing has registered the services, since the container's error names no remedy.</summary>
    public void WarnOfMissingServices()
    {
        if (serviceOf(typeof(IServiceProviderIsService)) is IServiceProviderIsService services
            && !services.IsService(typeof(IHarmonyDb)))
        {
            Warn("HarmonyDB's services are not registered, so IHarmonyDb, HarmonyCollections, HarmonyProjections and "
                + "the others cannot be resolved. Call builder.Services.AddHarmonyDb() before AddAkka.");
        }
    }
}
