using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace HarmonyDB.Server.Connections;

/// <summary>A connection's protocol, judged by its first bytes.</summary>
internal enum ConnectionOpening
{
    /// <summary>HTTP/1.1, or an unknown protocol.</summary>
    Other,

    /// <summary>HTTP/2, which begins with <c>PRI</c> (RFC 9113, section 3.4).</summary>
    Http2,

    /// <summary>A TLS handshake (RFC 8446, section 5.1).</summary>
    Tls,
}

/// <summary>Looks at the first bytes of connections.</summary>
internal static class ConnectionOpenings
{
    private const byte TlsHandshake = 22;

    /// <summary>Waits for the first bytes without consuming them.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="timeout">How long it may stay silent (S4, S5): Kestrel's timeouts start only after this.</param>
    /// <returns>Null when the connection is over: its peer closed it, or sent nothing in time.</returns>
    public static async Task<ConnectionOpening?> ReadOpeningAsync(this ConnectionContext connection, TimeSpan timeout)
    {
        try
        {
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
            deadline.CancelAfter(timeout);
            return await ReadAsync(connection, deadline.Token);
        }
        catch (OperationCanceledException)
        {
            connection.Abort(new ConnectionAbortedException("Nothing was sent on the connection in time."));
            return null;
        }
        catch (IOException)
        {
            // The peer reset the connection before sending anything.
            return null;
        }
    }

    private static async Task<ConnectionOpening?> ReadAsync(
        ConnectionContext connection, CancellationToken cancellationToken)
    {
        var input = connection.Transport.Input;
        while (true)
        {
            var arrived = await input.ReadAsync(cancellationToken);
            var opening = Recognize(arrived.Buffer);
            if (opening is not null || arrived.IsCompleted)
            {
                // Nothing is consumed nor marked as seen, so the next reader gets it all at once.
                input.AdvanceTo(arrived.Buffer.Start);
                return arrived.Buffer.IsEmpty ? null : opening ?? ConnectionOpening.Other;
            }

            input.AdvanceTo(arrived.Buffer.Start, arrived.Buffer.End);
        }
    }

    /// <returns>Null when too little has arrived.</returns>
    private static ConnectionOpening? Recognize(ReadOnlySequence<byte> arrived)
    {
        var preface = "PRI"u8;
        Span<byte> start = stackalloc byte[preface.Length];
        start = start[..(int)Math.Min(arrived.Length, preface.Length)];
        arrived.Slice(0, start.Length).CopyTo(start);
        if (start is [TlsHandshake, ..])
        {
            return ConnectionOpening.Tls;
        }

        if (!preface.StartsWith(start))
        {
            return ConnectionOpening.Other;
        }

        if (start.Length == preface.Length)
        {
            return ConnectionOpening.Http2;
        }

        return null;
    }
}
