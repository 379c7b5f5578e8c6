using Akka.DependencyInjection;
using Akka.Hosting;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Persistence;

/// <summary>Adds rules to the journals of an ActorSystem of Akka.Hosting.</summary>
public static class HarmonyRuleHostingExtensions
{
    /// <summary>
    /// Adds a rule to a journal of <c>WithHarmonyPersistence</c>. Call it on every node that writes under the rule's
    /// prefix. It also adds the health check <c>akka.persistence.rules</c>.
    /// </summary>
    /// <remarks>
    /// The rule writes the collections of that database, with the options and indexes of <c>WithHarmonyCollections</c>.
    /// A rule that cannot be created, or whose name is taken, fails the host's start. One that takes scoped services is
    /// created again for each run, in a new scope. Every instance is disposed.
    /// </remarks>
    /// <typeparam name="TRule">The rule. Its constructor's parameters are services of the host.</typeparam>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="pending">
    /// Whether writes skip the rule while it is not active: before <see cref="HarmonyEvents.AdoptAsync"/>, and after a
    /// drop. Otherwise they fail then, and a new rule becomes active by itself if no stream has its prefix.
    /// </param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyRule<TRule>(
        this AkkaConfigurationBuilder builder, bool pending = false)
        where TRule : JournalRule =>
        Register(builder, typeof(TRule), ActivatorUtilities.GetServiceOrCreateInstance<TRule>, pending);

    /// <inheritdoc cref="WithHarmonyRule{TRule}" path="/*[not(self::typeparam or self::param)]"/>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="create">Creates the rule from the host's services.</param>
    /// <param name="pending">Whether writes skip the rule while it is not active.</param>
    public static AkkaConfigurationBuilder WithHarmonyRule(
        this AkkaConfigurationBuilder builder, Func<IServiceProvider, JournalRule> create, bool pending = false) =>
        Register(builder, typeof(JournalRule), create ?? throw new ArgumentNullException(nameof(create)), pending);

    private static AkkaConfigurationBuilder Register(
        AkkaConfigurationBuilder builder, Type type, Func<IServiceProvider, JournalRule> create, bool isPending)
    {
        ArgumentNullException.ThrowIfNull(builder);
        RegistrationsOf(builder).Add(system =>
        {
            IServiceProvider services = DependencyResolver.For(system).Resolver.GetService<IServiceProvider>();
            bool isService = services.GetService<IServiceProviderIsService>()?.IsService(type) == true;
            var instances = new HandlerInstances<JournalRule>(services, create, isService);
            try
            {
                string journal = instances.First.JournalPluginId ?? PluginSettings.DefaultJournalOf(system);
                string? database = PluginSettings.From(system, journal).Database;
                RuleSet.Of(system, journal).Add(
                    new LocalRule(instances, isPending), HostedCollections.CollectionsOrDefault(system, database));
            }
            catch
            {
                _ = instances.DisposeAsync().AsTask();
                throw;
            }
        });
        return builder;
    }

    private static RuleRegistrations RegistrationsOf(AkkaConfigurationBuilder builder)
    {
        if (builder.Setups.OfType<RuleRegistrations>().FirstOrDefault() is { } known)
        {
            return known;
        }

        var registrations = new RuleRegistrations();
        builder
            .AddSetup(registrations)
            .AddStartup((system, _) => registrations.Start(system))
            .WithHealthCheck(
                "akka.persistence.rules",
                (system, _, token) => RuleHealth.CheckAsync(system, token),
                tags: ["akka", "harmonydb", "rules"]);
        return registrations;
    }
}
