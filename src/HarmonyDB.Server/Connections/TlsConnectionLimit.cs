using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Bounds the connections of a port with TLS. Kestrel counts them before the handshake, so strangers who only connect
/// would keep all clients out (S4). Here they have as many places of their own, and the oldest of them makes way for
/// the next.
/// </summary>
/// <remarks>Safe for use from any thread.</remarks>
internal sealed partial class TlsConnectionLimit
{
    private readonly int _connectionsMax;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly LinkedList<ConnectionContext> _strangers = new();
    private int _clients;

    /// <param name="connectionsMax">Most connections after the handshake, and as many before it.</param>
    /// <param name="logger">Is told of clients for whom there is no place.</param>
    public TlsConnectionLimit(int connectionsMax, ILogger logger)
    {
        _connectionsMax = connectionsMax;
        _logger = logger;
    }

    /// <summary>Goes before the handshake.</summary>
    public ConnectionDelegate AdmitStranger(ConnectionDelegate next) => async connection =>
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

    /// <summary>Goes after the handshake.</summary>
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

    /// <returns>Who has to make way; null if there was room.</returns>
    private ConnectionContext? Add(LinkedListNode<ConnectionContext> place)
    {
        lock (_gate)
        {
            var oldest = _strangers.Count == _connectionsMax ? _strangers.First : null;
            if (oldest is not null)
            {
                _strangers.Remove(oldest);
            }

            _strangers.AddLast(place);
            return oldest?.Value;
        }
    }

    private void Remove(LinkedListNode<ConnectionContext> place)
    {
        lock (_gate)
        {
            // It may have made way, or be a client by now.
            if (place.List is not null)
            {
                _strangers.Remove(place);
            }
        }
    }

    private bool TryAddClient()
    {
        lock (_gate)
        {
            var hasRoom = _clients < _connectionsMax;
            _clients += hasRoom ? 1 : 0;
            return hasRoom;
        }
    }

    /// <summary>Tells that a client was refused, in Kestrel's words.</summary>
    [LoggerMessage(
        EventId = 6, EventName = "ConnectionRejected", Level = LogLevel.Warning,
        Message = "Connection id \"{ConnectionId}\" rejected because the maximum number of concurrent connections "
            + "has been reached.")]
    internal static partial void LogRejected(ILogger logger, string connectionId);
}
