using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting;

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
}
