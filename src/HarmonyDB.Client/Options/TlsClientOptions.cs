namespace HarmonyDB.Server.Client;

/// <summary>
/// How an <see cref="EtcdClient"/> connects to endpoints with TLS. The files are PEM, and are read again for each
/// connection.
/// </summary>
public sealed record TlsClientOptions
{
    /// <summary>
    /// File with the CAs that the nodes' certificates must come from; null for those that this machine trusts. Default:
    /// null.
    /// </summary>
    public string? TrustedCaFile { get; init; }

    /// <summary>
    /// File with the client certificate, followed by its intermediate certificates; null for none. Default: null.
    /// </summary>
    public string? CertificateFile { get; init; }

    /// <summary>
    /// File with its private key, without a passphrase; given if, and only if, <see cref="CertificateFile"/> is.
    /// Default: null.
    /// </summary>
    public string? KeyFile { get; init; }

    /// <summary>
    /// Skips verification of the node's certificate. Danger: anyone can then impersonate the node. Default: false.
    /// </summary>
    public bool InsecureSkipVerify { get; init; }
}
