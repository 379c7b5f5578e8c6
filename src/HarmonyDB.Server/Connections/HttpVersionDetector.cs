using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Lets HTTP/1.1 and HTTP/2 share a clear-text port. Without TLS there is no ALPN, and Kestrel assumes HTTP/1.1. So
/// this inspects the first bytes and reports the protocol to Kestrel as ALPN would. Behind TLS it only times out silent
/// connections.
/// </summary>
internal sealed class HttpVersionDetector
{
    private readonly ConnectionDelegate _next;
    private readonly TimeSpan _timeout;

    /// <param name="next">Kestrel's own handling.</param>
    /// <param name="timeout">How long a connection may stay silent.</param>
    public HttpVersionDetector(ConnectionDelegate next, TimeSpan timeout)
    {
        _next = next;
        _timeout = timeout;
    }

    public async Task OnConnectionAsync(ConnectionContext connection)
    {
        if (await connection.ReadOpeningAsync(_timeout) is not { } opening)
        {
            return;
        }

        if (opening == ConnectionOpening.Http2 && connection.Features.Get<ITlsConnectionFeature>() is null)
        {
            // Kestrel asks for the protocol only where it sees TLS, so both features are needed. Its side effect is a
            // request scheme of https.
            connection.Features.Set<ITlsApplicationProtocolFeature>(Http2Protocol.Instance);
            connection.Features.Set<ITlsConnectionFeature>(Http2Protocol.Instance);
        }

        await _next(connection);
    }

    /// <summary>
    /// The features that a TLS handshake would have set. There was none: no certificate, and nothing is encrypted.
    /// </summary>
    private sealed class Http2Protocol : ITlsApplicationProtocolFeature, ITlsConnectionFeature
    {
        public static readonly Http2Protocol Instance = new();

        public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();

        public X509Certificate2? ClientCertificate
        {
            get => null;
            set => throw new NotSupportedException("A clear-text connection has no certificate.");
        }

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken)
            => Task.FromResult<X509Certificate2?>(null);
    }
}
