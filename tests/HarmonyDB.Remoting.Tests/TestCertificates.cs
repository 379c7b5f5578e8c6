using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>
/// Certificates of two authorities, one of which is trusted by this process alone: through the variables by which .NET
/// on Linux finds those of the system. Nothing else on the machine changes.
/// </summary>
internal static class TestCertificates
{
    private const string Password = "open sesame";
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    private static readonly string Folder = Directory.CreateTempSubdirectory("akka-tests-tls-").FullName;
    private static readonly X509Certificate2 Trusted = Authority("trusted");
    private static readonly X509Certificate2 Unknown = Authority("unknown");

    // Before any test, since each TLS handshake in this process makes .NET read the variables.
    [ModuleInitializer]
    internal static void TrustOwnAuthority()
    {
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Directory.Delete(Folder, recursive: true);
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        var roots = Path.Combine(Folder, "roots.pem");
        File.WriteAllText(roots, Trusted.ExportCertificatePem());

        // Environment.SetEnvironmentVariable would not reach the native code that asks for them, once, when the first
        // certificate is looked at.
        Assert.Equal(0, SetNativeVariable("SSL_CERT_FILE", roots, overwrite: 1));
        Assert.Equal(0, SetNativeVariable(
            "SSL_CERT_DIR", Directory.CreateDirectory(Path.Combine(Folder, "none")).FullName, overwrite: 1));
    }

    /// <summary>The settings of a system whose certificate is in order and for the given host.</summary>
    /// <exception cref="SkipException">This process cannot trust the authority.</exception>
    public static string For(string host, string more = "") => OperatingSystem.IsLinux()
        ? Settings(Issue(Trusted, host), more)
        : throw new SkipException("Needs Linux, where SSL_CERT_FILE makes one process trust a CA.");

    /// <summary>The settings of a system whose certificate ends in so many days.</summary>
    public static string EndingIn(int days) => Settings(Issue(Trusted, "127.0.0.1", days), "");

    /// <summary>The settings of a system that accepts every peer, and should itself be rejected.</summary>
    /// <param name="fault">What is wrong with its certificate.</param>
    public static string Bad(string fault) => fault switch
    {
        "none" =>
            Settings(Issue(Trusted, "127.0.0.1"), "suppress-validation = on, require-mutual-authentication = off"),
        "wrong authority" => Settings(Issue(Unknown, "127.0.0.1"), "suppress-validation = on"),
        "expired" => Settings(Issue(Trusted, "127.0.0.1", daysLeft: -1), "suppress-validation = on"),
        "wrong name" => Settings(Issue(Trusted, "other.example"), "suppress-validation = on"),
        "for servers only" => Settings(Issue(Trusted, "127.0.0.1", usage: ServerUsage), "suppress-validation = on"),
        _ => throw new ArgumentOutOfRangeException(nameof(fault), fault, null),
    };

    private static string Settings(string file, string more) => $$"""
        akka.remote.dot-netty.tcp {
          enable-ssl = on
          ssl {
            certificate { path = {{HoconPath.Quote(file)}}, password = "{{Password}}" }
            validate-certificate-hostname = on
            {{more}}
          }
        }
        """;

    private static string Issue(X509Certificate2 authority, string host, int daysLeft = 1, string? usage = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Guid.NewGuid():N}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        if (IPAddress.TryParse(host, out var address))
        {
            names.AddIpAddress(address);
        }
        else
        {
            names.AddDnsName(host);
        }

        request.CertificateExtensions.Add(names.Build());
        if (usage is not null)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));
        }

        var end = DateTimeOffset.UtcNow.AddDays(daysLeft);
        using var issued = request.Create(authority, end.AddDays(-3), end, RandomNumberGenerator.GetBytes(8));
        using var certificate = issued.CopyWithPrivateKey(key);
        var file = Path.Combine(Folder, Path.GetRandomFileName());
        File.WriteAllBytes(file, certificate.Export(X509ContentType.Pkcs12, Password));
        return file;
    }

    private static X509Certificate2 Authority(string name)
    {
        var request = new CertificateRequest(
            $"CN={name}", ECDsa.Create(ECCurve.NamedCurves.nistP256), HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-9), DateTimeOffset.UtcNow.AddDays(9));
    }

    [DllImport("libc", EntryPoint = "setenv", CharSet = CharSet.Ansi)]
    private static extern int SetNativeVariable(string name, string value, int overwrite);
}
