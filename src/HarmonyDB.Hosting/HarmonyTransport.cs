namespace HarmonyDB.Hosting;

/// <summary>The transports of Akka.Remote. Nodes with different ones talk to each other.</summary>
public enum HarmonyTransport
{
    /// <summary>Akka.NET's own transport.</summary>
    DotNetty,

    /// <summary>HarmonyDB's transport, with lower latency and a thread for each connection.</summary>
    Sockets,
}
