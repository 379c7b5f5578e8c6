using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Event;
using HarmonyDB.Configuration;

namespace HarmonyDB.Coordination;

/// <summary>
/// A split brain resolver that keeps a fully connected set of nodes with the Raft quorum. A strategy, a lease or a
/// provider that the application has set stays in force.
/// </summary>
/// <remarks>
/// A default in HOCON would hide what the application appends later. This one is added when Akka.Cluster starts, below
/// all of the application's settings.
/// </remarks>
internal sealed class QuorumSplitBrainResolverProvider : IDowningProvider
{
    private readonly IDowningProvider _provider;
    private readonly Props? _resolver;

    /// <summary>Called by Akka.Cluster.</summary>
    public QuorumSplitBrainResolverProvider(ActorSystem system, Cluster cluster)
    {
        ArgumentNullException.ThrowIfNull(system);
        string name = DowningDefaults.ProviderOf(system.Settings.Config);
        Type type = name.Length == 0 ? typeof(NoDowning) : Type.GetType(name, throwOnError: true)!;
        if (type == typeof(SplitBrainResolverProvider) && DowningDefaults.AddStrategy(system.Settings))
        {
            if (ClusterReader.IsSupported)
            {
                _resolver = Props.Create(() => new DowningActor(cluster));
            }
            else
            {
                system.Log.Warning("HarmonyDB cannot read this Akka.NET version's reachability, and falls back to "
                    + "lease-majority, under which one broken link can down all nodes. Upgrade HarmonyDB.");
            }
        }

        _provider = (IDowningProvider)Activator.CreateInstance(type, system, cluster)!;
    }

    /// <inheritdoc/>
    public TimeSpan DownRemovalMargin => _provider.DownRemovalMargin;

    /// <inheritdoc/>
    public Props DowningActorProps => _resolver ?? _provider.DowningActorProps;
}
