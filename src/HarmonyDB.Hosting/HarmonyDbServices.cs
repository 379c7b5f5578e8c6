using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Puts HarmonyDB among a host's services.</summary>
public static class HarmonyDbServices
{
    /// <summary>
    /// Adds a node that starts and stops with the host. <see cref="IHarmonyDb"/> and <see cref="HarmonyDB.HarmonyDb"/>
    /// are registered as singletons, and resolving either starts the node. When the host stops, a leader transfers
    /// leadership, pending requests complete, and the data directory is released. The node logs to the host's loggers,
    /// under the category <c>HarmonyDB</c>.
    /// </summary>
    /// <remarks>
    /// If the host's ActorSystem uses <c>WithHarmonyDb</c>, this only registers the services of its databases.
    /// </remarks>
    /// <exception cref="InvalidOperationException">It was called before.</exception>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">
    /// Says how; without it the node lives in the <see cref="ActorSystem"/> among the services.
    /// </param>
    public static IServiceCollection AddHarmonyDb(
        this IServiceCollection services, Action<HarmonyDbHostOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Any(service => service.ServiceType == typeof(HarmonyDbHost)))
        {
            throw new InvalidOperationException(
                "AddHarmonyDb was called twice. For several databases, use WithHarmonyDb and give each a Name.");
        }

        var options = new HarmonyDbHostOptions();
        configure?.Invoke(options);

        // Resolved only when it is needed: its factory may itself ask for the database.
        services.AddSingleton(provider => new HarmonyDbHost(
            options,
            options.Configuration is null ? DatabaseServices.HostSystem(provider) : null,
            provider,
            provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None));
        DatabaseServices.Register(services);

        // Overrides an earlier registration of the application's.
        services.AddSingleton(provider => DatabaseServices.Resolve(provider, null).Database);
        services.AddSingleton(options);
        services.AddHostedService<HarmonyDbHostedService>();
        return services;
    }

    /// <summary>
    /// Adds a check: healthy when this node can serve a linearizable read, degraded when only local ones or under an
    /// alarm, unhealthy when it has stopped.
    /// </summary>
    /// <param name="builder">The host's health checks.</param>
    /// <param name="name">The name of the check.</param>
    public static IHealthChecksBuilder AddHarmonyDb(this IHealthChecksBuilder builder, string name = "harmonydb")
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name,
            provider => new HarmonyDbHealthCheck(
                provider.GetRequiredService<IHarmonyDb>(),
                () => provider.GetService<HarmonyDbHost>() is null
                    ? null
                    : DatabaseServices.Resolve(provider, null).Shortage.Describe()),
            failureStatus: null,
            tags: null));
    }
}
