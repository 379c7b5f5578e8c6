using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Puts HarmonyDB among a host's services.</summary>
public static class HarmonyDbServices
{
    /// <summary>
    /// Adds a node that starts and stops with the host. <see cref="IHarmonyDb"/> and <see cref="HarmonyDB.HarmonyDb"/> are singletons then; whoever asks for one first starts the
    /// node. When the host stops, a leader hands over, what waits is answered, and the data folder is free. The node logs to the host's loggers, under the category <c>HarmonyDB</c>.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Says how; without it the node lives in the <see cref="ActorSystem"/> among the services.</param>
    public static IServiceCollection AddHarmonyDb(this IServiceCollection services, Action<HarmonyDbHostOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var options = new HarmonyDbHostOptions();
        configure?.Invoke(options);

        // Resolved only when it is needed: its factory may itself ask for the database.
        services.AddSingleton(provider => new HarmonyDbHost(
            options,
            options.Configuration is null ? provider.GetService<ActorSystem>() : null,
            provider.GetService<ILoggerFactory>(),
            provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None));
        services.AddSingleton(provider => provider.GetRequiredService<HarmonyDbHost>().Database);
        services.AddSingleton<IHarmonyDb>(provider => provider.GetRequiredService<HarmonyDbHost>().Database);
        services.AddSingleton(options);
        services.AddHostedService<HarmonyDbHostedService>();
        return services;
    }

    /// <summary>Adds a check: healthy when this node can serve a linearizable read, degraded when only local ones, unhealthy when it has stopped.</summary>
    /// <param name="builder">The host's health checks.</param>
    /// <param name="name">The name of the check.</param>
    public static IHealthChecksBuilder AddHarmonyDb(this IHealthChecksBuilder builder, string name = "harmonydb")
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddCheck<HarmonyDbHealthCheck>(name);
    }
}
