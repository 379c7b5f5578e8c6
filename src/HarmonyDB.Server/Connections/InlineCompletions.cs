using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Completes the reads and writes of clients' connections on the runtime's socket threads, which saves a thread switch.
/// Kestrel only moves bytes to and from its pipes there.
/// </summary>
/// <remarks>
/// .NET's public switch applies to every socket of the process, so any library that blocks after a read would stop the
/// server. The switch of a single socket is internal. Where it is missing, as on Windows, the thread pool is used.
/// </remarks>
internal static class InlineCompletions
{
    private static readonly Action<Socket, bool>? Prefer = typeof(Socket)
        .GetProperty("PreferInlineCompletions", BindingFlags.Instance | BindingFlags.NonPublic)
        ?.SetMethod?.CreateDelegate<Action<Socket, bool>>();

    public static bool IsSupported => Prefer is not null;

    /// <summary>Off in an application's process: Kestrel would call its logger on the socket threads.</summary>
    public static bool IsEnabled { get; set; }

    public static ConnectionDelegate Apply(ConnectionDelegate next) => connection =>
    {
        if (IsEnabled && connection.Features.Get<IConnectionSocketFeature>() is { } transport)
        {
            Prefer?.Invoke(transport.Socket, true);
        }

        return next(connection);
    };
}
