using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;

namespace HarmonyDB.Configuration;

/// <summary>The PKCS #12 file that Akka.Remote's settings name.</summary>
internal static class Pkcs12File
{
    public const string Setting = $"{HarmonyConfig.Tcp}.ssl.certificate.path";

    /// <summary>Reads the certificate with its private key.</summary>
    /// <param name="ssl">The section <c>akka.remote.dot-netty.tcp.ssl</c>.</param>
    /// <remarks>It is the operator's own file, which DotNetty loads without limits too.</remarks>
    /// <exception cref="CryptographicException">The file cannot be used.</exception>
    public static X509Certificate2 Load(Config ssl) => X509CertificateLoader.LoadPkcs12FromFile(
        ssl.GetString("certificate.path"),
        ssl.GetString("certificate.password"),
        loaderLimits: Pkcs12LoaderLimits.DangerousNoLimits);

    /// <summary>Whether the file can be read, and its certificate does not name the node's own host.</summary>
    /// <param name="tcp">The section <c>akka.remote.dot-netty.tcp</c>.</param>
    public static bool IsForAnotherHost(Config tcp)
    {
        string? host = tcp.GetString("public-hostname") is [_, ..] name ? name : tcp.GetString("hostname");
        if (host is null or "" or "0.0.0.0" || !File.Exists(tcp.GetString("ssl.certificate.path")))
        {
            return false;
        }

        try
        {
            using X509Certificate2 certificate = Load(tcp.GetConfig("ssl"));
            return !certificate.MatchesHostname(host.Trim('[', ']'));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            // The transport reports a bad file or host name.
            return false;
        }
    }
}
