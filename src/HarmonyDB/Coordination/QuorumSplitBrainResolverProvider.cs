using System.ComponentModel;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Coordination;

/// <summary>
/// Akka.NET's split brain resolver with another default strategy: <c>lease-majority</c> with the
/// <see cref="QuorumLease"/>. A strategy or a provider that the application has set stays in force.
/// </summary>
/// <remarks>
/// A default in HOCON would hide what the application appends later. This one is added when Akka.Cluster starts, below
/// all of the application's settings.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class QuorumSplitBrainResolverProvider : IDowningProvider
{
    private readonly IDowningProvider _provider;

    /// <summary>Called by Akka.Cluster.</summary>
    public QuorumSplitBrainResolverProvider(ActorSystem system, Cluster cluster)
    {
        ArgumentNullException.ThrowIfNull(system);
        string name = DowningDefaults.ProviderOf(system.Settings.Config);
        Type type = name.Length == 0 ? typeof(NoDowning) : Type.GetType(name, throwOnError: true)!;
        if (type == typeof(SplitBrainResolverProvider))
        {
            system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString(DowningDefaults.Strategy));
        }

        _provider = (IDowningProvider)Activator.CreateInstance(type, system, cluster)!;
    }

    /// <inheritdoc/>
    public TimeSpan DownRemovalMargin => _provider.DownRemovalMargin;

    /// <inheritdoc/>
    public Props DowningActorProps => _provider.DowningActorProps;
}
