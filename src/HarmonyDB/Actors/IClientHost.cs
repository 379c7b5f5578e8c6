using Akka.Actor;
using HarmonyDB.Requests;

namespace HarmonyDB.Actors;

/// <summary>The node around a <see cref="ClientActor"/>, with or without data. No member may block.</summary>
internal interface IClientHost
{
    /// <summary>Where callers' reads wait for the next ReadIndex request.</summary>
    HeldReads HeldReads { get; }

    /// <summary>Judges the space for this node's batches as the leader; null on a node without data.</summary>
    ISpaceAdmission? Space { get; }

    /// <summary>The monotonic clock.</summary>
    TimeSpan Clock();

    /// <summary>The node's state at this time.</summary>
    NodeFacts Describe(TimeSpan now);

    /// <summary>Finds the ClientActor at a peer's remoting address.</summary>
    ICanTell Locate(string address);
}
