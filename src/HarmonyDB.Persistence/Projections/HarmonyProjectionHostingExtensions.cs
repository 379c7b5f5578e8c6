using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Persistence;

/// <summary>Runs projections in an ActorSystem of Akka.Hosting.</summary>
public static class HarmonyProjectionHostingExtensions
{
    /// <summary>
    /// Adds a projection of a journal of <c>WithHarmonyPersistence</c>. Call it on every node, with or without data;
    /// one of them runs it at a time. It also adds the health check <c>akka.persistence.projections</c>.
    /// </summary>
    /// <remarks>
    /// A projection that cannot be created, or whose name is taken, fails the host's start. One that takes scoped
    /// services is created again for each attempt, in a new scope. Every instance is disposed.
    /// </remarks>
    /// <typeparam name="TProjection">The projection. Its constructor's parameters are services of the host.</typeparam>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="role">Only nodes with this role in <c>akka.cluster.roles</c> run it; null for all nodes.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithHarmonyProjection<TProjection>(
        this AkkaConfigurationBuilder builder, string? role = null)
        where TProjection : Projection =>
        Register(builder, typeof(TProjection), ActivatorUtilities.GetServiceOrCreateInstance<TProjection>, role);

    /// <inheritdoc cref="WithHarmonyProjection{TProjection}" path="/*[not(self::typeparam or self::param)]"/>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="create">Creates the projection from the host's services.</param>
    /// <param name="role">Only nodes with this role in <c>akka.cluster.roles</c> run it; null for all nodes.</param>
    public static AkkaConfigurationBuilder WithHarmonyProjection(
        this AkkaConfigurationBuilder builder, Func<IServiceProvider, Projection> create, string? role = null) =>
        Register(builder, typeof(Projection), create ?? throw new ArgumentNullException(nameof(create)), role);

    private static AkkaConfigurationBuilder Register(
        AkkaConfigurationBuilder builder, Type type, Func<IServiceProvider, Projection> create, string? role)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ProjectionRegistrations.Registration registration = RegistrationsOf(builder).Add(type, system =>
        {
            IServiceProvider services = ServicesOf(system);
            bool isService = services.GetService<IServiceProviderIsService>()?.IsService(type) == true;
            var instances = new HandlerInstances<Projection>(services, create, isService);
            try
            {
                ProjectionNode.Of(system).Start(instances, role);
            }
            catch
            {
                _ = instances.DisposeAsync().AsTask();
                throw;
            }
        });

        // If it needs an actor that is registered later, the second try finds that.
        return builder
            .WithActors((system, registry) => { _ = registration.TryStart(system); })
            .AddStartup((system, _) => registration.Start(system));
    }

    private static IServiceProvider ServicesOf(ActorSystem system) =>
        DependencyResolver.For(system).Resolver.GetService<IServiceProvider>();

    private static ProjectionRegistrations RegistrationsOf(AkkaConfigurationBuilder builder)
    {
        if (builder.Setups.OfType<ProjectionRegistrations>().FirstOrDefault() is { } known)
        {
            return known;
        }

        HostedDatabases.Of(builder).Defaults.Add("akka.coordinated-shutdown.phases.service-stop.timeout = 15s");
        var registrations = new ProjectionRegistrations();
        builder
            .AddSetup(registrations)
            .WithHealthCheck(
                "akka.persistence.projections",
                (system, _, token) => ProjectionHealth.CheckAsync(ProjectionNode.Of(system), token),
                tags: ["akka", "harmonydb", "projections"]);
        return registrations;
    }
}
