using System.Net.Security;

namespace HarmonyDB.Tls;

/// <summary>A port's certificate, key and CA file. While changed files cannot be used, the old contents stay.</summary>
/// <remarks><see cref="Current"/> is thread-safe; calls of <see cref="Reload"/> must not overlap.</remarks>
internal sealed class CertificateFiles
{
    /// <summary>How often to reload. Certificates are replaced days before they expire.</summary>
    public static readonly TimeSpan ReloadInterval = TimeSpan.FromSeconds(10);

    private readonly PemFile _certificate;
    private readonly PemFile _key;
    private readonly PemFile? _anchors;
    private volatile Contents _current;
    private int _failedReloads;

    /// <param name="section">The settings' section, for messages.</param>
    /// <param name="certificate">The path in <c>cert-file</c>.</param>
    /// <param name="key">The path in <c>key-file</c>.</param>
    /// <param name="anchors">The path in <c>trusted-ca-file</c>, if any.</param>
    /// <exception cref="PemFileException">The files cannot be used.</exception>
    public CertificateFiles(string section, string certificate, string key, string? anchors)
    {
        _certificate = new PemFile($"{section}.cert-file", certificate);
        _key = new PemFile($"{section}.key-file", key);
        _anchors = anchors is null ? null : new PemFile($"{section}.trusted-ca-file", anchors);
        _current = Parse(ReadTexts());
    }

    public Contents Current => _current;

    /// <summary>A warning if the CA file trusts more than its lowest CA; otherwise null.</summary>
    public string? TrustWarning => _current.Anchors?.WiderAnchor is { } subject
        ? $"{_anchors!.Setting} '{_anchors.Path}' has both a CA and its issuer, {subject}. Every other CA of that "
            + "issuer is trusted too; remove the issuer from the file unless that is intended"
        : null;

    /// <summary>Reads the files again.</summary>
    /// <returns>A problem to log, once for each time that the files become unusable; otherwise null.</returns>
    public string? Reload()
    {
        try
        {
            string[] texts = ReadTexts();
            if (!texts.AsSpan().SequenceEqual(_current.Texts))
            {
                _current = Parse(texts);
            }

            _failedReloads = 0;
            return null;
        }
        catch (PemFileException exception)
        {
            // Files that are replaced one after the other do not match for a moment, so the first failure is expected.
            return ++_failedReloads == 2 ? exception.Message : null;
        }
    }

    private string[] ReadTexts() => [_certificate.Read(), _key.Read(), _anchors?.Read() ?? ""];

    private Contents Parse(string[] texts) =>
        new(texts, _certificate.ParseCertificate(texts[0], _key, texts[1]), _anchors?.ParseAnchors(texts[2]));

    /// <summary>What the files held at one time.</summary>
    public sealed record Contents(string[] Texts, SslStreamCertificateContext Certificate, TrustAnchors? Anchors);
}
