using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>How a caller's requests are submitted.</summary>
/// <param name="Timeout">How long one request may take.</param>
/// <param name="UsesSession">
/// Whether writes belong to the node's session, so that they are retried after a failover and applied exactly once.
/// </param>
internal readonly record struct RequestOptions(TimeSpan Timeout, bool UsesSession)
{
    /// <summary>Returns the network client that the current request is for; null for trusted code.</summary>
    public Func<Caller>? Caller { get; init; }

    /// <inheritdoc cref="Client.Ticket"/>
    public Ticket? Ticket { get; init; }

    /// <summary>
    /// Whether the caller is the application in this process. Unlike a network client, it cannot try another node.
    /// </summary>
    public bool IsApplication => UsesSession && Caller is null;
}
