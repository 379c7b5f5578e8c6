using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Tls;

namespace HarmonyDB.Server.Client;

/// <summary>
/// Makes the connections of a client, so that each shows and trusts what the files have by then: certificates are
/// replaced while programs run.
/// </summary>
internal sealed class TlsConnector
{
    private readonly PemFile? _authorities;
    private readonly PemFile? _certificate;
    private readonly PemFile? _key;
    private readonly bool _skipsVerification;

    /// <exception cref="ArgumentException">The files cannot be used.</exception>
    public TlsConnector(TlsClientOptions options)
    {
        _authorities = FileOf(nameof(options.TrustedCaFile), options.TrustedCaFile);
        _certificate = FileOf(nameof(options.CertificateFile), options.CertificateFile);
        _key = FileOf(nameof(options.KeyFile), options.KeyFile);
        _skipsVerification = options.InsecureSkipVerify;
        if (_certificate is null != _key is null)
        {
            throw new ArgumentException(
                "A certificate needs its private key, and the key its certificate: "
                + "give both CertificateFile and KeyFile, or neither.");
        }

        try
        {
            CreateOptions("", SslApplicationProtocol.Http2);
        }
        catch (PemFileException exception)
        {
            throw new ArgumentException(exception.Message, exception);
        }
    }

    /// <summary>Connects to an endpoint, as <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken) =>
        ConnectAsync(context, new HostAddresses(), 0, cancellationToken);

    /// <summary>The same, beginning with the host's address of this number.</summary>
    /// <remarks>The TLS handshake is part of the race, since the kernel accepts connections for a hung node.</remarks>
    public async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, HostAddresses addresses, int number, CancellationToken cancellationToken)
    {
        (string host, int port) = (context.DnsEndPoint.Host, context.DnsEndPoint.Port);
        if (IPAddress.TryParse(host, out _))
        {
            return await ConnectAsync(context, context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
        }

        return await AddressRace.ConnectAsync(
            await addresses.ResolveAsync(host, number, cancellationToken).ConfigureAwait(false),
            (address, token) => ConnectAsync(context, new IPEndPoint(address, port), token),
            cancellationToken).ConfigureAwait(false);
    }

    private async Task<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, EndPoint target, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(target, cancellationToken).ConfigureAwait(false);
            var stream = new NetworkStream(socket, ownsSocket: true);
            var request = context.InitialRequestMessage;
            if (request.RequestUri!.Scheme != Uri.UriSchemeHttps)
            {
                return stream;
            }

            bool isHttp2 = request.Version == HttpVersion.Version20;
            var secured = isHttp2 ? new Http2TlsStream(stream) : new SslStream(stream);
            var protocol = isHttp2 ? SslApplicationProtocol.Http2 : SslApplicationProtocol.Http11;
            await secured.AuthenticateAsClientAsync(
                CreateOptions(context.DnsEndPoint.Host, protocol), cancellationToken).ConfigureAwait(false);
            return secured;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static PemFile? FileOf(string option, string? path) => path is null ? null : new PemFile(option, path);

    private SslClientAuthenticationOptions CreateOptions(string host, SslApplicationProtocol protocol)
    {
        TrustAnchors? anchors = _authorities?.ParseAnchors(_authorities.Read());
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ApplicationProtocols = [protocol],
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            CertificateChainPolicy = anchors?.CreatePolicy(TrustAnchors.ServerUsage),
            ClientCertificateContext = _certificate?.ParseCertificate(_certificate.Read(), _key!, _key!.Read()),
            RemoteCertificateValidationCallback = _skipsVerification ? (_, _, _, _) => true
                : anchors is null ? null
                : (_, _, chain, errors) => Validate(anchors, host, chain, errors),
        };
    }

    // Throws, because after a plain false .NET would report only that a callback rejected the certificate.
    private static bool Validate(TrustAnchors anchors, string host, X509Chain? chain, SslPolicyErrors errors)
    {
        string? problem = anchors.FindProblem(chain)
            ?? (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                ? $"it is not for the host {host} (RemoteCertificateNameMismatch)"
                : null);
        return problem is null
            ? true
            : throw new AuthenticationException($"The remote certificate is invalid: {problem}.");
    }
}
