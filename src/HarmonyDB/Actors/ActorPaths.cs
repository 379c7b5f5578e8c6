using Akka.Actor;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>Where the actors of one database are, on this node and on its peers.</summary>
/// <param name="system">This node's ActorSystem. Peers have its name and protocol.</param>
/// <param name="database">The database's name; null for the unnamed one.</param>
internal sealed class ActorPaths(ExtendedActorSystem system, string? database)
{
    /// <summary>The name of the node's root actor, under <c>/user</c>.</summary>
    public string RootName { get; } = DatabaseScope.ActorNameOf(database);

    /// <summary>Gives a path to a reference that is not an actor.</summary>
    public IActorRefProvider Provider => system.Provider;

    /// <summary>Finds a child of the root actor at a peer's <c>host:port</c>.</summary>
    public Func<string, ICanTell> Part(string name) => address => At(address, $"user/{RootName}/{name}");

    /// <summary>Finds a child of this node's root actor.</summary>
    public ActorSelection Local(string name) => system.ActorSelection($"/user/{RootName}/{name}");

    /// <summary>Finds the actor that serves nodes without data. It has the root actor's name.</summary>
    public ICanTell RemoteServer(string address) => At(address, $"system/{RootName}");

    private ActorSelection At(string address, string path) =>
        system.ActorSelection($"{system.Provider.DefaultAddress.Protocol}://{system.Name}@{address}/{path}");
}
