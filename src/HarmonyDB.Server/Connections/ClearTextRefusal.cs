using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Microsoft.AspNetCore.Connections;

namespace HarmonyDB.Server.Connections;

/// <summary>Rejects clear-text clients on a TLS port, with an explanation in their own protocol.</summary>
internal sealed class ClearTextRefusal
{
    private const string Reason = "this port speaks TLS: use https://";
    private const int FrameHeaderBytes = 9;
    private const int BytesBeforeRequestMax = 4096;

    private static readonly byte[] Http1Response = Encoding.ASCII.GetBytes(
        $"HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: {Reason.Length + 12}\r\n"
        + $"Connection: close\r\n\r\n{{\"error\":\"{Reason}\"}}");

    private static readonly byte[] Http2Response = CreateHttp2Response();

    // An empty SETTINGS frame, with which each side has to begin (RFC 9113, section 3.4).
    private static readonly byte[] Http2Opening = [0, 0, 0, 4, 0, 0, 0, 0, 0];

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    private readonly ConnectionDelegate _next;
    private readonly TimeSpan _timeout;

    /// <param name="next">The handshake.</param>
    /// <param name="timeout">How long a connection may stay silent.</param>
    public ClearTextRefusal(ConnectionDelegate next, TimeSpan timeout)
    {
        _next = next;
        _timeout = timeout;
    }

    public async Task OnConnectionAsync(ConnectionContext connection)
    {
        switch (await connection.ReadOpeningAsync(_timeout))
        {
            case ConnectionOpening.Tls:
                await _next(connection);
                break;
            case ConnectionOpening.Http2:
                await connection.Transport.Output.WriteAsync(Http2Opening);

                // A client that gets the rejection before its first request does not report the reason.
                await ReadUntilAsync(connection, HasRequest);
                await RefuseAsync(connection, Http2Response);
                break;
            case not null:
                await RefuseAsync(connection, Http1Response);
                break;
        }
    }

    /// <summary>
    /// Responds, and keeps reading until the peer closes. Closing with unread data would reset the connection, and the
    /// response could be lost.
    /// </summary>
    private static async Task RefuseAsync(ConnectionContext connection, byte[] response)
    {
        await connection.Transport.Output.WriteAsync(response);
        await ReadUntilAsync(connection, isEnough: null);
    }

    /// <summary>Reads until the peer closes, times out, or has sent enough.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="isEnough">Inspects all data so far; null to discard it.</param>
    private static async Task ReadUntilAsync(ConnectionContext connection, Func<ReadOnlySequence<byte>, bool>? isEnough)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
        deadline.CancelAfter(ReadTimeout);
        var input = connection.Transport.Input;
        try
        {
            for (var isDone = false; !isDone;)
            {
                var arrived = await input.ReadAsync(deadline.Token);
                isDone = arrived.IsCompleted || isEnough?.Invoke(arrived.Buffer) == true;
                input.AdvanceTo(isEnough is null ? arrived.Buffer.End : arrived.Buffer.Start, arrived.Buffer.End);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The peer has closed or timed out.
        }
    }

    /// <summary>Whether a HEADERS frame follows the preface, or there is too much other data to search.</summary>
    private static bool HasRequest(ReadOnlySequence<byte> arrived)
    {
        const int PrefaceBytes = 24;
        const byte Headers = 1;
        if (arrived.Length > BytesBeforeRequestMax)
        {
            // A peer that sends this much without a request gets the response anyway (S4).
            return true;
        }

        Span<byte> start = stackalloc byte[sizeof(uint)];
        for (long at = PrefaceBytes; arrived.Length >= at + FrameHeaderBytes;)
        {
            // Three bytes for the length of what follows the header, and the type.
            arrived.Slice(at, start.Length).CopyTo(start);
            if (start[^1] == Headers)
            {
                return true;
            }

            at += FrameHeaderBytes + (BinaryPrimitives.ReadUInt32BigEndian(start) >> 8);
        }

        return false;
    }

    // GOAWAY with the error INADEQUATE_SECURITY and the reason (RFC 9113, section 6.8).
    private static byte[] CreateHttp2Response()
    {
        const int GoAwayBytes = 8;
        const byte GoAway = 7, InadequateSecurity = 12;
        var response = new byte[FrameHeaderBytes + GoAwayBytes + Reason.Length];
        BinaryPrimitives.WriteUInt16BigEndian(response.AsSpan(1), (ushort)(GoAwayBytes + Reason.Length));
        response[3] = GoAway;
        response[FrameHeaderBytes + 7] = InadequateSecurity;
        Encoding.ASCII.GetBytes(Reason, response.AsSpan(FrameHeaderBytes + GoAwayBytes));
        return response;
    }
}
