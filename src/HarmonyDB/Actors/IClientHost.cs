using Akka.Actor;
using HarmonyDB.Requests;

namespace HarmonyDB.Actors;

/// <summary>The node around a <see cref="ClientActor"/>, with or without data. No member may block.</summary>
internal interface IClientHost
{
    /// <summary>Where callers' reads wait for the next ReadIndex request.</summary>
    HeldReads HeldReads { get; }

    /// <summary>The monotonic clock.</summary>
    TimeSpan Clock();

    /// <summary>The node's state at this time.</summary>
    NodeFacts Describe(TimeSpan now);

    /// <summary>Finds the ClientActor at a peer's remoting address.</summary>
    ICanTell Locate(string address);

    /// <summary>Whether this node, as the leader, has space for the deletes of a batch.</summary>
    Task<bool> FitsAsync(ReadOnlyMemory<byte> batch);
}
