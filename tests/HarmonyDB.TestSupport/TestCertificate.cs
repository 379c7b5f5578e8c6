using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HarmonyDB.Testing;

/// <summary>A certificate with its key and its issuers, for building hierarchies of CAs in tests.</summary>
public sealed class TestCertificate
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly X509Certificate2 _certificate;
    private readonly TestCertificate? _issuer;

    private TestCertificate(
        string name, TestCertificate? issuer, bool isCa, int daysLeft, string? usage, string[] hosts)
    {
        _issuer = issuer;
        var request = new CertificateRequest($"CN={name}", _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isCa, false, 0, critical: true));
        if (usage is not null)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));
        }

        if (hosts.Length > 0)
        {
            request.CertificateExtensions.Add(AlternativeNames(hosts));
        }

        DateTimeOffset end = DateTimeOffset.UtcNow.AddDays(daysLeft);
        _certificate = request.Create(
            issuer?._certificate.SubjectName ?? request.SubjectName,
            X509SignatureGenerator.CreateForECDsa((issuer ?? this)._key),
            end.AddDays(-10),
            end,
            RandomNumberGenerator.GetBytes(8));
    }

    /// <summary>This certificate alone.</summary>
    public string Pem => _certificate.ExportCertificatePem() + "\n";

    /// <summary>This certificate and its issuers up to the root.</summary>
    public string ChainPem => Pem + _issuer?.ChainPem;

    public string KeyPem => _key.ExportPkcs8PrivateKeyPem();

    public static TestCertificate Root(string name) => new(name, null, isCa: true, 5, null, []);

    public TestCertificate IssueCa(string name, int daysLeft = 5) => new(name, this, isCa: true, daysLeft, null, []);

    /// <summary>Issues a certificate that is no CA's; by default for 127.0.0.1 and any usage.</summary>
    public TestCertificate Issue(string name, int daysLeft = 5, string? usage = null, string[]? hosts = null) =>
        new(name, this, isCa: false, daysLeft, usage, hosts ?? ["127.0.0.1"]);

    /// <summary>Writes the chain, the key and a CA file to new files in a directory.</summary>
    public (string Certificate, string Key, string TrustedCa) Write(string directory, string trustedPem)
    {
        string path = Path.Combine(directory, Path.GetRandomFileName());
        File.WriteAllText($"{path}.pem", ChainPem);
        File.WriteAllText($"{path}.key", KeyPem);
        File.WriteAllText($"{path}-ca.pem", trustedPem);
        return ($"{path}.pem", $"{path}.key", $"{path}-ca.pem");
    }

    private static X509Extension AlternativeNames(string[] hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts)
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        return names.Build();
    }
}
