using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using HarmonyDB.Configuration;
using HarmonyDB.Tls;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>TLS handshakes by a cluster key, <c>harmony.peer.tls</c>, or Akka.Remote's PKCS #12 file.</summary>
/// <remarks>Thread-safe. Sessions are not resumed, so each connection is checked against the current files.</remarks>
internal sealed class SocketTls
{
    private readonly ILoggingAdapter _log;
    private readonly IPeerTrust? _trust;
    private readonly SslStreamCertificateContext? _pkcs12;
    private readonly SslPolicyErrors _ignored;
    private readonly bool _isMutual = true;

    /// <param name="trust">The key or the PEM files; null to use <paramref name="ssl"/>.</param>
    /// <param name="ssl">The section <c>akka.remote.dot-netty.tcp.ssl</c>.</param>
    /// <param name="log">Receives the reasons for failed handshakes.</param>
    /// <exception cref="ConfigurationProblemException">The PKCS #12 file cannot be used.</exception>
    public SocketTls(IPeerTrust? trust, Config ssl, ILoggingAdapter log)
    {
        _trust = trust;
        _log = log;
        if (trust is null)
        {
            _pkcs12 = Load(ssl);
            _isMutual = ssl.GetBoolean("require-mutual-authentication", true);
            _ignored = (ssl.GetBoolean("suppress-validation") ? SslPolicyErrors.RemoteCertificateChainErrors : 0)
                | (ssl.GetBoolean("validate-certificate-hostname") ? 0 : SslPolicyErrors.RemoteCertificateNameMismatch);
        }
    }

    /// <summary>The certificate of the PKCS #12 file; null without one.</summary>
    public X509Certificate2? Pkcs12Certificate => _pkcs12?.TargetCertificate;

    /// <inheritdoc cref="ClusterKey.AcceptsClearText"/>
    public bool AcceptsClearText { get; init; }

    /// <inheritdoc cref="ClusterKey.SendsClearText"/>
    public bool SendsClearText { get; init; }

    private SslStreamCertificateContext Certificate => _pkcs12 ?? _trust!.Certificate;

    /// <summary>Blocks during the handshake with a peer that connected.</summary>
    public Stream Accept(SocketStream socket, string peer)
    {
        // TLS begins with a handshake record and its version. As a frame's length, these bytes would be above 64 KiB,
        // and Akka.Remote's first frame is far smaller.
        if (AcceptsClearText && socket.Peek(3) is not [0x16, 0x03, > 0])
        {
            return socket;
        }

        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = Certificate,
            ClientCertificateRequired = _isMutual,
            CertificateChainPolicy = _trust?.CreatePolicy(TrustAnchors.ClientUsage),
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            AllowRenegotiation = false,
            AllowTlsResume = false,
        };
        return Handshake(socket, peer, null, stream => stream.AuthenticateAsServer(options));
    }

    /// <summary>Blocks during the handshake with a peer that this node connected to.</summary>
    public Stream Connect(SocketStream socket, Address peer)
    {
        if (SendsClearText)
        {
            return socket;
        }

        var options = new SslClientAuthenticationOptions
        {
            TargetHost = peer.Host!.Trim('[', ']'),
            ClientCertificateContext = _isMutual ? Certificate : null,
            CertificateChainPolicy = _trust?.CreatePolicy(TrustAnchors.ServerUsage),
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            AllowRenegotiation = false,
            AllowTlsResume = false,
        };
        return Handshake(socket, peer.ToString(), options.TargetHost, stream => stream.AuthenticateAsClient(options));
    }

    private static SslStreamCertificateContext Load(Config ssl)
    {
        try
        {
            return SslStreamCertificateContext.Create(Pkcs12File.Load(ssl), null, offline: true);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            string path = ssl.GetString("certificate.path");
            throw new ConfigurationProblemException(
                $"{Pkcs12File.Setting} '{path}' cannot be used: {e.GetBaseException().Message} "
                + "Name a PKCS #12 file with a private key, and its password.");
        }
    }

    private SslStream Handshake(SocketStream socket, string peer, string? dialedHost, Action<SslStream> authenticate)
    {
        string? problem = null;
        var stream = new SslStream(socket, leaveInnerStreamOpen: true, (_, certificate, chain, errors) =>
            (problem = FindProblem(certificate as X509Certificate2, chain, errors, dialedHost)) is null);
        try
        {
            authenticate(stream);
            return stream;
        }
        catch (Exception e)
        {
            stream.Dispose();
            if (problem is not null)
            {
                _log.Error("The peer at {0} is rejected: {1}.", peer, problem);
            }
            else if (dialedHost is not null || socket.HasReceived)
            {
                _log.Error(
                    "TLS handshake failed with {0}: {1}. Check that both nodes have a cluster key, or both have "
                    + "certificates, and see the other node's log.",
                    peer, e.GetBaseException().Message.TrimEnd('.'));
            }

            throw;
        }
    }

    private string? FindProblem(
        X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string? dialedHost)
    {
        if (dialedHost is null && !_isMutual)
        {
            return null;
        }

        if (certificate is null)
        {
            return "it presents no certificate";
        }

        if (_trust is not null)
        {
            return _trust.FindProblem(certificate, chain?.ChainPolicy.ExtraStore ?? [], dialedHost);
        }

        if ((errors & ~_ignored) == SslPolicyErrors.None)
        {
            return null;
        }

        return $"the certificate of {TrustAnchors.SubjectOf(certificate)} is not valid ({errors & ~_ignored}"
            + $"{string.Concat((chain?.ChainStatus ?? []).Select(status => $", {status.Status}"))})";
    }
}
