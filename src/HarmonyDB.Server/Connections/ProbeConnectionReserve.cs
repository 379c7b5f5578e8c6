using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Keeps the last places of a clear-text port for HTTP/1.1, which probes speak and hardly a client of etcd. A node that
/// is full would be taken for dead otherwise, and restarted; its clients would fill the next one.
/// </summary>
internal sealed class ProbeConnectionReserve
{
    /// <summary>How many connections there may be beyond the cap.</summary>
    public const int Count = 16;

    private readonly int _connectionsMax;
    private readonly ILogger _logger;
    private int _connections;

    /// <param name="connectionsMax">The cap. With as many connections no other is taken over HTTP/2.</param>
    /// <param name="logger">Is told of clients for whom there is no place.</param>
    public ProbeConnectionReserve(int connectionsMax, ILogger logger)
    {
        _connectionsMax = connectionsMax;
        _logger = logger;
    }

    /// <summary>Goes after <see cref="HttpVersionDetector"/>, whose feature tells who speaks HTTP/2.</summary>
    public ConnectionDelegate Keep(ConnectionDelegate next) => async connection =>
    {
        try
        {
            if (Interlocked.Increment(ref _connections) > _connectionsMax
                && connection.Features.Get<ITlsApplicationProtocolFeature>() is not null)
            {
                TlsConnectionLimit.LogRejected(_logger, connection.ConnectionId);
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
