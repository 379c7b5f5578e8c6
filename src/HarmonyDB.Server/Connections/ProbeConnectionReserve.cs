using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Reserves the last connection slots of a clear-text port for HTTP/1.1, which probes use and etcd clients rarely do.
/// Otherwise a full node would fail its probes and be restarted, and its clients would fill the next one.
/// </summary>
internal sealed class ProbeConnectionReserve
{
    /// <summary>How many connections there may be beyond the cap.</summary>
    public const int Count = 16;

    private readonly int _connectionsMax;
    private readonly ILogger _logger;
    private int _connections;

    /// <param name="connectionsMax">
    /// The cap. At this many connections, no further HTTP/2 connection is accepted.
    /// </param>
    /// <param name="logger">Logs rejected clients.</param>
    public ProbeConnectionReserve(int connectionsMax, ILogger logger)
    {
        _connectionsMax = connectionsMax;
        _logger = logger;
    }

    /// <summary>Runs after <see cref="HttpVersionDetector"/>, whose feature identifies HTTP/2 connections.</summary>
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
