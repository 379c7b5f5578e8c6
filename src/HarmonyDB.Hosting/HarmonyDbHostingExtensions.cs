using System.Runtime.CompilerServices;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Hosting;

/// <summary>Embeds HarmonyDB in an ActorSystem of Akka.Hosting.</summary>
public static class HarmonyDbHostingExtensions
{
    /// <summary>
    /// Adds a database. The node takes its name and address from the ActorSystem, and the members from Akka.Cluster or
    /// <see cref="HarmonyDbOptions.Members"/>; with neither it is a single local node. It starts before the
    /// application's actors and stops after them, and adds the health check <c>akka.harmonydb[.NAME]</c>.
    /// </summary>
    /// <remarks>
    /// With a <see cref="HarmonyDbOptions.ConnectionString"/>, the data is on servers instead. The unnamed database
    /// also takes the section <c>Harmony</c> and <c>ConnectionStrings:harmony</c> of the host's configuration.
    /// Call it on every node, with or without data, and once for each database. Bad or conflicting settings fail the
    /// host's start with one <see cref="ConfigurationProblemException"/> that lists them all; nothing is changed on
    /// disk. <see cref="IHarmonyDb"/> is a service of <c>services.AddHarmonyDb()</c>, keyed by name for a named
    /// database.
    /// </remarks>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="configure">Sets the options.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyDb(
        this AkkaConfigurationBuilder builder, Action<HarmonyDbOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new HarmonyDbOptions();
        configure?.Invoke(options);
        HostedDatabases.Of(builder).Add(options);
        return builder;
    }

    /// <summary>Adds a database whose options come from a configuration, such as <c>appsettings.json</c>.</summary>
    /// <remarks>
    /// The keys are the properties of <see cref="HarmonyDbOptions"/>, and are read once. A key that is unknown, has
    /// a bad value or is overridden fails the host's start. Otherwise it is the same as
    /// <see cref="WithHarmonyDb(AkkaConfigurationBuilder, Action{HarmonyDbOptions})"/>.
    /// </remarks>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="configuration">A section, or a whole configuration, whose section <c>Harmony</c> is read.</param>
    /// <param name="configure">Sets further options, after those are read.</param>
    /// <returns>The same builder.</returns>
    [OverloadResolutionPriority(-1)]
    public static AkkaConfigurationBuilder WithHarmonyDb(
        this AkkaConfigurationBuilder builder, IConfiguration configuration, Action<HarmonyDbOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configuration);
        var databases = HostedDatabases.Of(builder);
        HarmonyDbOptions options =
            databases.Read(configuration as IConfigurationSection ?? configuration.GetSection(OptionsSection.Name));
        configure?.Invoke(options);
        databases.Add(options);
        return builder;
    }

    /// <summary>
    /// Adds Akka.NET's lease <c>akka.coordination.lease.harmony</c>, in a database of <c>WithHarmonyDb</c>. To
    /// use it, give a <see cref="HarmonyLeaseOption"/> as the <c>LeaseImplementation</c> of a singleton, a shard region
    /// or the split brain resolver.
    /// </summary>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="configure">Sets the options. Bad ones fail the host's start.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyLease(
        this AkkaConfigurationBuilder builder, Action<HarmonyLeaseOption>? configure = null)
    {
        var option = new HarmonyLeaseOption();
        configure?.Invoke(option);
        return builder.WithHarmonyLease(option);
    }

    /// <inheritdoc cref="WithHarmonyLease(AkkaConfigurationBuilder, Action{HarmonyLeaseOption})" path="/summary"/>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="option">The options. Bad ones fail the host's start.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyLease(
        this AkkaConfigurationBuilder builder, HarmonyLeaseOption option)
    {
        ArgumentNullException.ThrowIfNull(option);
        option.Apply(builder);
        return builder;
    }

    /// <summary>
    /// Calls Akka.Hosting's <c>AddAkka</c>, and registers the services of the databases that
    /// <c>WithHarmonyDb</c> adds. The compiler chooses this overload for a callback that returns its builder.
    /// </summary>
    /// <remarks>Akka.Hosting runs the callback after the container is built, too late to register a service.</remarks>
    /// <param name="services">The host's services.</param>
    /// <param name="actorSystemName">The name of the ActorSystem.</param>
    /// <param name="builder">Configures the ActorSystem.</param>
    /// <returns>The same services.</returns>
    public static IServiceCollection AddAkka(
        this IServiceCollection services,
        string actorSystemName,
        Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return services.AddAkka(actorSystemName, (akka, _) => builder(akka));
    }

    /// <inheritdoc
    /// cref="AddAkka(IServiceCollection, string, Func{AkkaConfigurationBuilder, AkkaConfigurationBuilder})"/>
    public static IServiceCollection AddAkka(
        this IServiceCollection services,
        string actorSystemName,
        Func<AkkaConfigurationBuilder, IServiceProvider, AkkaConfigurationBuilder> builder)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(builder);
        DatabaseServices.Register(services);
        return AkkaHostingExtensions.AddAkka(services, actorSystemName, (akka, provider) =>
        {
            builder(akka, provider);
            HostedDatabases.ReadHost(akka, provider);
        });
    }
}
