using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Server.Tests;

/// <summary>A CA of a test's own, whose certificates are files in PEM.</summary>
internal sealed class TestAuthority : IDisposable
{
    public const string ForServers = "1.3.6.1.5.5.7.3.1";
    public const string ForClients = "1.3.6.1.5.5.7.3.2";

    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-tls-").FullName;
    private readonly X509Certificate2 _root;

    public TestAuthority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Test CA", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        _root = request.CreateSelfSigned(Now.AddDays(-100), Now.AddDays(100));
        File.WriteAllText(RootFile, _root.ExportCertificatePem());
    }

    public string RootFile => PathOf("ca.pem");

    public string PathOf(string name) => Path.Combine(_folder, name);

    public string CertificateFile(string name) => PathOf($"{name}.pem");

    public string KeyFile(string name) => PathOf($"{name}.key");

    /// <summary>
    /// Writes a certificate and its key, valid from and until days from now. Its subject is the name, unless there is
    /// another.
    /// </summary>
    public X509Certificate2 Issue(
        string name, string usage, int fromDays = -1, int untilDays = 1, string? subject = null)
    {
        var certificate = Issue(_root, subject ?? name, [usage], isAuthority: false, fromDays, untilDays);
        Write(name, certificate);
        return certificate;
    }

    /// <summary>The same by a CA below the root, whose certificate follows in the file.</summary>
    public void IssueBelow(string name, string usage)
    {
        using var between = Issue(_root, "Test CA below", [], isAuthority: true, -1, 1);
        Write(name, Issue(between, name, [usage], isAuthority: false, -1, 1), between);
    }

    /// <summary>A server that shows the certificate of this name.</summary>
    public ServerTlsSettings Server(string name = "server", bool asksClients = true) => new()
    {
        CertificateFile = CertificateFile(name),
        KeyFile = KeyFile(name),
        TrustedCaFile = asksClients ? RootFile : null,
    };

    /// <summary>A client that trusts this CA and shows the certificate of this name.</summary>
    public TlsClientOptions Client(string? name = "client") => new()
    {
        TrustedCaFile = RootFile,
        CertificateFile = name is null ? null : CertificateFile(name),
        KeyFile = name is null ? null : KeyFile(name),
    };

    public void Dispose()
    {
        _root.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static X509Certificate2 Issue(
        X509Certificate2 issuer, string name, string[] usages, bool isAuthority, int fromDays, int untilDays)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(issuer, true, false));
        if (usages.Length > 0)
        {
            request.CertificateExtensions.Add(
                new X509EnhancedKeyUsageExtension([.. usages.Select(usage => new Oid(usage))], false));
        }

        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        names.AddDnsName("localhost");
        request.CertificateExtensions.Add(names.Build());
        using var issued = request.Create(
            issuer, Now.AddDays(fromDays), Now.AddDays(untilDays), RandomNumberGenerator.GetBytes(8));
        return issued.CopyWithPrivateKey(key);
    }

    private void Write(string name, params X509Certificate2[] chain)
    {
        File.WriteAllText(
            CertificateFile(name), string.Join('\n', chain.Select(certificate => certificate.ExportCertificatePem())));
        File.WriteAllText(KeyFile(name), chain[0].GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
    }
}
