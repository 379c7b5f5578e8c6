using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Tests;

/// <summary>An HTTP server on loopback that responds with the test's bytes, or relays a real store in pieces.</summary>
internal sealed class MockStore : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Func<NetworkStream, Task> _serve;
    private int _connections;
    private int _relayedBytes;

    /// <param name="respond">The whole response, for a request's line and headers.</param>
    /// <param name="stalls">Whether the connection then stays open until the client closes it.</param>
    public MockStore(Func<string, string> respond, bool stalls = false)
    {
        _serve = client => RespondAsync(client, respond, stalls);
        _ = AcceptAsync();
    }

    public MockStore(Uri relayed, int pauseMilliseconds = 20)
    {
        _serve = client => RelayAsync(client, relayed, pauseMilliseconds);
        _ = AcceptAsync();
    }

    public string Endpoint => $"http://{_listener.LocalEndpoint}";

    /// <summary>The line and headers of each request. A relay has only the lines of completed uploads.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    public int Connections => Volatile.Read(ref _connections);

    public int RelayedBytes => Volatile.Read(ref _relayedBytes);

    public static string Response(int status, string body = "", string headers = "") =>
        $"HTTP/1.1 {status} Status\r\nConnection: close\r\nContent-Type: application/xml\r\n"
        + $"Content-Length: {body.Length}\r\n{headers}\r\n{body}";

    public static string Error(int status, string code, string text = "") => Response(
        status, $"<Error><Code>{code}</Code><Message>hush {text}</Message></Error>", $"x-ms-error-code: {code}\r\n");

    public void Dispose() => _listener.Dispose();

    private static async Task CopyAsync(Stream from, Func<Memory<byte>, Task> write)
    {
        byte[] buffer = new byte[64 << 10];
        while (await from.ReadAsync(buffer) is > 0 and int count)
        {
            await write(buffer.AsMemory(..count));
        }
    }

    private async Task RelayAsync(NetworkStream client, Uri target, int pauseMilliseconds)
    {
        using var server = new TcpClient { NoDelay = true };
        await server.ConnectAsync(target.Host, target.Port);
        NetworkStream store = server.GetStream();
        var uploads = new ConcurrentQueue<string>();
        await Task.WhenAny(CopyAsync(client, SendAsync), CopyAsync(store, RespondInPiecesAsync));

        async Task SendAsync(Memory<byte> bytes)
        {
            if (bytes.Span.StartsWith("PUT "u8))
            {
                uploads.Enqueue(Uri.UnescapeDataString(Encoding.Latin1.GetString(bytes.Span).Split('\r')[0]));
            }

            await store.WriteAsync(bytes);
        }

        async Task RespondInPiecesAsync(Memory<byte> bytes)
        {
            Interlocked.Add(ref _relayedBytes, bytes.Length);
            int first = Math.Max(0, bytes.Length - 32);
            await client.WriteAsync(bytes[..first]);
            await Task.Delay(pauseMilliseconds);
            await client.WriteAsync(bytes[first..]);
            if (!bytes.Span.StartsWith("HTTP/1.1 100"u8) && uploads.TryDequeue(out string? upload))
            {
                Requests.Enqueue(upload);
            }
        }
    }

    private async Task AcceptAsync()
    {
        _listener.Start();
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptSocketAsync());
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        Interlocked.Increment(ref _connections);
        socket.NoDelay = true;
        await using var client = new NetworkStream(socket, ownsSocket: true);
        await _serve(client).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Decrement(ref _connections);
    }

    private async Task RespondAsync(NetworkStream client, Func<string, string> respond, bool stalls)
    {
        using var reader = new StreamReader(client, Encoding.Latin1);
        string request = "";
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
        {
            request += line + "\n";
        }

        if (Regex.Match(request, @"\nContent-Length: ([1-9]\d*)") is { Success: true } length)
        {
            await client.WriteAsync("HTTP/1.1 100 Continue\r\n\r\n"u8.ToArray());
            await reader.ReadBlockAsync(new char[int.Parse(length.Groups[1].Value, CultureInfo.InvariantCulture)]);
        }

        Requests.Enqueue(request);
        await client.WriteAsync(Encoding.Latin1.GetBytes(respond(request)));
        if (stalls)
        {
            await reader.ReadToEndAsync();
        }
    }
}
