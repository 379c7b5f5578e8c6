using System.Net.Security;
using System.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HarmonyDB.Server.Client;

/// <summary>A file in PEM.</summary>
/// <param name="Setting">What names it, for those who read of its faults.</param>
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
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException or SecurityException)
        {
            throw Fault($"cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>The first certificate of this file's text with its key, to be shown with those that follow it.</summary>
    /// <exception cref="PemFileException">There is none, or the key is not its own.</exception>
    public SslStreamCertificateContext ParseCertificate(string text, PemFile keyFile, string key)
    {
        var chain = ParseCertificates(text);
        if (key.Contains("ENCRYPTED", StringComparison.Ordinal))
        {
            throw keyFile.Fault("has a passphrase. Write it without one: openssl pkey -in KEY -out NEW_KEY.");
        }

        try
        {
            var certificate = X509Certificate2.CreateFromPem(text, key);
            if (OperatingSystem.IsWindows())
            {
                // Its TLS takes no key that is in memory alone.
                certificate = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
            }

            return SslStreamCertificateContext.Create(certificate, chain, offline: true);
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw keyFile.Fault($"is not the private key of the first certificate in '{Path}': {exception.Message}", exception);
        }
    }

    /// <summary>What makes certificates count that come from the CAs in this file's text, and no others. Nothing is looked up elsewhere for it.</summary>
    /// <exception cref="PemFileException">There is none.</exception>
    public X509ChainPolicy ParseAuthorities(string text)
    {
        var authorities = ParseCertificates(text);
        if (!authorities.Any(a => a.SubjectName.RawData.AsSpan().SequenceEqual(a.IssuerName.RawData)))
        {
            throw Fault("has no certificate of a root CA, only of ones below it. Add the root's.");
        }

        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    private X509Certificate2Collection ParseCertificates(string text)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(text);
        }
        catch (CryptographicException exception)
        {
            throw Fault($"has a damaged certificate: {exception.Message}", exception);
        }

        return certificates.Count > 0 ? certificates : throw Fault("has no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----.");
    }

    private PemFileException Fault(string what, Exception? cause = null) => new($"{Setting} '{Path}' {what}", cause);
}

/// <summary>A certificate or key cannot be used. The message names the setting, the file and the reason.</summary>
internal sealed class PemFileException(string message, Exception? innerException) : Exception(message, innerException);
