using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using HarmonyDB.Configuration;
using HarmonyDB.Tls;

namespace HarmonyDB.Remoting.Sockets;

/// <summary>TLS handshakes by <c>harmony.peer.tls</c>, or by Akka.Remote's settings for a PKCS #12 file.</summary>
/// <remarks>Thread-safe. Sessions are not resumed, so each connection is checked against the current files.</remarks>
internal sealed class SocketTls
{
    private readonly ILoggingAdapter _log;
    private readonly PeerTrust? _trust;
    private readonly SslStreamCertificateContext? _pkcs12;
    private readonly SslPolicyErrors _ignored;
    private readonly bool _isMutual = true;

    /// <param name="trust">The PEM files; null to use <paramref name="ssl"/>.</param>
    /// <param name="ssl">The section <c>akka.remote.dot-netty.tcp.ssl</c>.</param>
    /// <param name="log">Receives the reasons for failed handshakes.</param>
    /// <exception cref="ConfigurationProblemException">The PKCS #12 file cannot be used.</exception>
    public SocketTls(PeerTrust? trust, Config ssl, ILoggingAdapter log)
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

    /// <summary>The certificate of the PKCS #12 file; null with PEM files.</summary>
    public X509Certificate2? Pkcs12Certificate => _pkcs12?.TargetCertificate;

    private SslStreamCertificateContext Certificate => _pkcs12 ?? _trust!.Current.Certificate;

    /// <summary>Blocks during the handshake with a peer that connected.</summary>
    public SslStream Accept(SocketStream socket, string peer) =>
        Handshake(socket, peer, null, stream => stream.AuthenticateAsServer(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = Certificate,
            ClientCertificateRequired = _isMutual,
            CertificateChainPolicy = _trust?.Current.Anchors!.CreatePolicy(TrustAnchors.ClientUsage),
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            AllowRenegotiation = false,
            AllowTlsResume = false,
        }));

    /// <summary>Blocks during the handshake with a peer that this node connected to.</summary>
    public SslStream Connect(SocketStream socket, Address peer)
    {
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = peer.Host!.Trim('[', ']'),
            ClientCertificateContext = _isMutual ? Certificate : null,
            CertificateChainPolicy = _trust?.Current.Anchors!.CreatePolicy(TrustAnchors.ServerUsage),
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
                    "TLS handshake failed with {0}: {1}. Check that both nodes use TLS, and the other node's log.",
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
