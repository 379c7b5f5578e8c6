using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Connections;

/// <summary>Bounds the connections of some listeners together. Kestrel has only one bound, for each listener.</summary>
internal sealed class ConnectionLimit(int maxConnections, ILogger logger)
{
    private int _connections;

    public ConnectionDelegate Admit(ConnectionDelegate next) => async connection =>
    {
        try
        {
            if (Interlocked.Increment(ref _connections) > maxConnections)
            {
                TlsConnectionLimit.LogRejected(logger, connection.ConnectionId);
                return;
            }

            await next(connection);
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    };
}
