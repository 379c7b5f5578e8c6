namespace HarmonyDB.Configuration;

/// <summary>
/// <c>harmony.server.tls</c>: the client port's certificate, and the client certificates that it requires. All files
/// are PEM.
/// </summary>
internal sealed record ServerTlsSettings
{
    /// <summary>The node's certificate, followed by its intermediates.</summary>
    public required string CertificateFile { get; init; }

    /// <summary>Its private key, without a passphrase.</summary>
    public required string KeyFile { get; init; }

    /// <summary>The CAs that clients' certificates must come from; null: clients need none.</summary>
    public string? TrustedCaFile { get; init; }

    /// <summary>
    /// Whether a gRPC client without a token is the user that its certificate's Common Name names. Default: false.
    /// </summary>
    public bool ClientCertAuth { get; init; }

    /// <returns>Null if the port uses clear text.</returns>
    internal static ServerTlsSettings? From(SettingsReader reader)
    {
        const string Section = "harmony.server.tls";
        string certificate = reader.FilePath($"{Section}.cert-file");
        string key = reader.FilePath($"{Section}.key-file");
        string authorities = reader.FilePath($"{Section}.trusted-ca-file");
        bool identifies = reader.Switch($"{Section}.client-cert-auth");
        if (identifies && authorities.Length == 0)
        {
            reader.Problems.Add(
                $"{Section}.client-cert-auth is on, but {Section}.trusted-ca-file is not set. "
                + $"Name the file with the CA that clients' certificates come from.");
        }

        if (certificate.Length == 0 && key.Length == 0 && authorities.Length == 0)
        {
            return null;
        }

        if (certificate.Length == 0 || key.Length == 0)
        {
            string given = certificate.Length > 0 ? "cert-file" : key.Length > 0 ? "key-file" : "trusted-ca-file";
            reader.Problems.Add(
                $"{Section}.{given} is set, and TLS needs both cert-file and key-file. "
                + $"Name the node's certificate and its private key, or leave the section out.");
            return null;
        }

        return new ServerTlsSettings
        {
            CertificateFile = certificate,
            KeyFile = key,
            TrustedCaFile = authorities.Length == 0 ? null : authorities,
            ClientCertAuth = identifies,
        };
    }
}
