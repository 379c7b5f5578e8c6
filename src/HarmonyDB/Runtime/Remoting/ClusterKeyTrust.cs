using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using HarmonyDB.Configuration;
using HarmonyDB.Tls;

namespace HarmonyDB.Remoting;

/// <summary>Mutual TLS from a cluster key.</summary>
/// <remarks>
/// Every holder of a key derives the same ECDSA key pair from it, by HKDF (RFC 5869), and shows a self-signed
/// certificate for that pair. The handshake proves that a peer has the private key of its certificate, so its public
/// key is all that is left to compare. Names and dates do not count, and nothing expires.
/// </remarks>
internal sealed class ClusterKeyTrust : IPeerTrust
{
    // On P-384, these bytes are no valid private key with a probability of 2^-194. On P-256 it would be 2^-32.
    private const int PrivateKeyBytes = 48;

    private static readonly ConditionalWeakTable<ActorSystem, ClusterKey> InUse = [];

    private readonly byte[][] _publicKeys;

    private ClusterKeyTrust(ClusterKey key)
    {
        X509Certificate2[] certificates = [.. key.Keys.Select(CertificateOf)];
        _publicKeys = [.. certificates.Select(certificate => certificate.GetPublicKey())];
        Certificate = PemFile.ContextOf(certificates[0], null);
        Array.ForEach(certificates[1..], certificate => certificate.Dispose());
    }

    public SslStreamCertificateContext Certificate { get; }

    /// <summary>Creates the trust for a system's transport.</summary>
    public static ClusterKeyTrust For(ActorSystem system, ClusterKey key)
    {
        InUse.AddOrUpdate(system, key);
        return new ClusterKeyTrust(key);
    }

    /// <summary>Whether a system's transport has got this key. Its settings may have gained the key later.</summary>
    public static bool IsInUse(ActorSystem system, ClusterKey key) =>
        InUse.TryGetValue(system, out ClusterKey? used) && key.IsSameAs(used);

    public X509ChainPolicy CreatePolicy(string usage) => new TrustAnchors([]).CreatePolicy(usage);

    public string? FindProblem(X509Certificate2 certificate, X509Certificate2Collection presented, string? dialedHost)
    {
        // The same bytes must not pass as the key of another algorithm or curve.
        X509Certificate2 own = Certificate.TargetCertificate;
        bool isKnown = certificate.GetKeyAlgorithm() == own.GetKeyAlgorithm()
            && certificate.GetKeyAlgorithmParametersString() == own.GetKeyAlgorithmParametersString()
            && _publicKeys.Any(known => known.SequenceEqual(certificate.GetPublicKey()));
        return isKnown ? null : $"its key is not in this node's {ClusterKey.Setting} (ClusterKey)";
    }

    private static X509Certificate2 CertificateOf(byte[] key)
    {
        byte[] derived = HKDF.DeriveKey(
            HashAlgorithmName.SHA384, key, PrivateKeyBytes, salt: [], info: [.. "HarmonyDB peer TLS 1"u8]);
        using var pair = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP384, D = derived });
        var request = new CertificateRequest("CN=HarmonyDB cluster key", pair, HashAlgorithmName.SHA384);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(
            [new Oid(TrustAnchors.ServerUsage), new Oid(TrustAnchors.ClientUsage)], critical: false));
        return request.CreateSelfSigned(DateTimeOffset.UnixEpoch.AddDays(1), DateTimeOffset.UnixEpoch.AddYears(1000));
    }
}
