using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// A connection that sends FIN before it is aborted. Kestrel aborts a connection that its client half-closes with a
/// call open, and the client would read a reset instead of the end of the stream.
/// </summary>
/// <remarks>A client that has stopped reading still gets the reset, because the FIN waits behind unsent data.</remarks>
internal sealed class OrderlyClose(ConnectionContext connection) : ConnectionContext
{
    public override string ConnectionId { get => connection.ConnectionId; set => connection.ConnectionId = value; }

    public override IFeatureCollection Features => connection.Features;

    public override IDictionary<object, object?> Items { get => connection.Items; set => connection.Items = value; }

    public override IDuplexPipe Transport { get => connection.Transport; set => connection.Transport = value; }

    public override CancellationToken ConnectionClosed { get; set; } = connection.ConnectionClosed;

    public override EndPoint? LocalEndPoint { get; set; } = connection.LocalEndPoint;

    public override EndPoint? RemoteEndPoint { get; set; } = connection.RemoteEndPoint;

    /// <summary>The connection middleware.</summary>
    public static ConnectionDelegate Wrap(ConnectionDelegate next) => connection => next(new OrderlyClose(connection));

    public override void Abort(ConnectionAbortedException abortReason)
    {
        try
        {
            Features.Get<IConnectionSocketFeature>()?.Socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The connection is closed already.
        }

        connection.Abort(abortReason);
    }
}
