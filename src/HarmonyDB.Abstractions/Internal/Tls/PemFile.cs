using System.Net.Security;
using System.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HarmonyDB.Tls;

/// <summary>A file in PEM.</summary>
/// <param name="Setting">The setting that names it, for error messages.</param>
/// <param name="Path">Where it is.</param>
internal sealed record PemFile(string Setting, string Path)
{
    /// <exception cref="PemFileException">It cannot be read.</exception>
    public string Read()
    {
        try
        {
            return File.ReadAllText(Path);
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException or SecurityException)
        {
            throw Fault($"cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>Prepares a certificate for TLS whose private key is in memory.</summary>
    public static SslStreamCertificateContext ContextOf(X509Certificate2 certificate, X509Certificate2Collection? chain)
    {
        if (OperatingSystem.IsWindows())
        {
            // Its TLS takes no key that is in memory alone.
            certificate = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
        }

        return SslStreamCertificateContext.Create(certificate, chain, offline: true);
    }

    /// <summary>
    /// The first certificate of this file's text with its key, to be shown with those that follow it.
    /// </summary>
    /// <exception cref="PemFileException">There is none, or the key is not its own.</exception>
    public SslStreamCertificateContext ParseCertificate(string text, PemFile keyFile, string key)
    {
        var chain = ParseCertificates(text);
        if (UnsupportedKeyType(chain[0]) is { } type)
        {
            throw Fault($"has a key of the unsupported type {type}. Use a certificate with an RSA or ECDSA key.");
        }

        if (key.Contains("ENCRYPTED", StringComparison.Ordinal))
        {
            throw keyFile.Fault("has a passphrase. Write it without one: openssl pkey -in KEY -out NEW_KEY.");
        }

        try
        {
            return ContextOf(X509Certificate2.CreateFromPem(text, key), chain);
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw keyFile.Fault(
                $"is not the private key of the first certificate in '{Path}': {exception.Message}", exception);
        }
    }

    /// <summary>The certificates in this file's text, each of them a trust anchor.</summary>
    /// <exception cref="PemFileException">There is none.</exception>
    public TrustAnchors ParseAnchors(string text) => new(ParseCertificates(text));

    // .NET's TLS signs only with RSA and ECDSA keys.
    private static string? UnsupportedKeyType(X509Certificate2 certificate) => certificate.PublicKey.Oid.Value switch
    {
        "1.2.840.113549.1.1.1" or "1.2.840.10045.2.1" => null,
        "1.3.101.112" => "Ed25519",
        "1.3.101.113" => "Ed448",
        "1.2.840.113549.1.1.10" => "RSA-PSS",
        "1.2.840.10040.4.1" => "DSA",
        var oid => certificate.PublicKey.Oid.FriendlyName ?? oid,
    };

    private X509Certificate2Collection ParseCertificates(string text)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(text);
        }
        catch (CryptographicException exception)
        {
            throw Fault($"has an invalid certificate: {exception.Message}", exception);
        }

        return certificates.Count > 0
            ? certificates
            : throw Fault("has no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----.");
    }

    private PemFileException Fault(string what, Exception? cause = null) => new($"{Setting} '{Path}' {what}", cause);
}

/// <summary>A certificate or key cannot be used. The message names the setting, the file and the reason.</summary>
internal sealed class PemFileException(string message, Exception? innerException) : Exception(message, innerException);
