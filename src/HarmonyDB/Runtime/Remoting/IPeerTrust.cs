using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace HarmonyDB.Remoting;

/// <summary>What a node shows in a TLS handshake with a peer, and whom it accepts. Thread-safe.</summary>
internal interface IPeerTrust
{
    /// <summary>This node's certificate for the next connection.</summary>
    SslStreamCertificateContext Certificate { get; }

    /// <summary>A policy for the platform's own check of a peer's chain. It fetches nothing from the network.</summary>
    /// <param name="usage">The extended key usage of the peer's role.</param>
    X509ChainPolicy CreatePolicy(string usage);

    /// <summary>Why a certificate is rejected; null if it is accepted.</summary>
    /// <param name="certificate">The peer's certificate.</param>
    /// <param name="presented">Other certificates that the peer sent.</param>
    /// <param name="dialedHost">The host that this node connected to; null if the peer connected.</param>
    string? FindProblem(X509Certificate2 certificate, X509Certificate2Collection presented, string? dialedHost);
}
