using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Bounds the connections of a TLS port. Kestrel counts them before the handshake, so unauthenticated peers that only
/// connect could lock all clients out (S4). Here those get an equal number of separate slots, and the oldest is evicted
/// for the next.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed partial class TlsConnectionLimit
{
    private readonly int _connectionsMax;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly LinkedList<ConnectionContext> _handshakes = new();
    private int _clients;

    /// <param name="connectionsMax">Most connections after the handshake, and as many before it.</param>
    /// <param name="logger">Logs rejected clients.</param>
    public TlsConnectionLimit(int connectionsMax, ILogger logger)
    {
        _connectionsMax = connectionsMax;
        _logger = logger;
    }

    /// <summary>Runs before the handshake.</summary>
    public ConnectionDelegate AdmitHandshake(ConnectionDelegate next) => async connection =>
    {
        var place = new LinkedListNode<ConnectionContext>(connection);
        connection.Features.Set(place);
        try
        {
            Add(place)?.Abort(new ConnectionAbortedException(
                "The connection was evicted by newer ones before its handshake completed."));
            await next(connection);
        }
        finally
        {
            Remove(place);
        }
    };

    /// <summary>Runs after the handshake.</summary>
    public ConnectionDelegate AdmitClient(ConnectionDelegate next) => async connection =>
    {
        Remove(connection.Features.GetRequiredFeature<LinkedListNode<ConnectionContext>>());
        if (!TryAddClient())
        {
            LogRejected(_logger, connection.ConnectionId);
            return;
        }

        try
        {
            await next(connection);
        }
        finally
        {
            lock (_gate)
            {
                _clients--;
            }
        }
    };

    /// <returns>The connection to evict; null if a slot was free.</returns>
    private ConnectionContext? Add(LinkedListNode<ConnectionContext> place)
    {
        lock (_gate)
        {
            var oldest = _handshakes.Count == _connectionsMax ? _handshakes.First : null;
            if (oldest is not null)
            {
                _handshakes.Remove(oldest);
            }

            _handshakes.AddLast(place);
            return oldest?.Value;
        }
    }

    private void Remove(LinkedListNode<ConnectionContext> place)
    {
        lock (_gate)
        {
            // It may have been evicted, or have completed its handshake.
            if (place.List is not null)
            {
                _handshakes.Remove(place);
            }
        }
    }

    private bool TryAddClient()
    {
        lock (_gate)
        {
            var hasCapacity = _clients < _connectionsMax;
            _clients += hasCapacity ? 1 : 0;
            return hasCapacity;
        }
    }

    /// <summary>Logs a rejected client, with Kestrel's own message.</summary>
    [LoggerMessage(
        EventId = 6, EventName = "ConnectionRejected", Level = LogLevel.Warning,
        Message = "Connection id \"{ConnectionId}\" rejected because the maximum number of concurrent connections "
            + "has been reached.")]
    internal static partial void LogRejected(ILogger logger, string connectionId);
}
