using System.Security.Cryptography.X509Certificates;
using Akka.Remote.Transport.DotNetty;

namespace HarmonyDB.Configuration;

/// <summary>Who can connect to a node's peer port, as far as its settings show.</summary>
internal enum PeerProtection
{
    /// <summary>Anyone.</summary>
    None,

    /// <summary>The application's own code decides.</summary>
    Unknown,

    /// <summary>A peer with a certificate from any authority that the process trusts.</summary>
    ProcessAuthorities,

    /// <summary>A peer with the cluster key, or a certificate from the CAs in <c>harmony.peer.tls</c>.</summary>
    OwnAuthorities,
}

/// <summary>Judges the TLS that remoting really uses. A <see cref="DotNettySslSetup"/> replaces its HOCON.</summary>
internal static class PeerProtections
{
    private const string Ssl = $"{HarmonyConfig.Tcp}.ssl";

    /// <summary>The protection of the peer port.</summary>
    /// <param name="reader">The settings.</param>
    /// <param name="setup">That of the ActorSystem; null if it has none, or is not known.</param>
    public static PeerProtection Of(SettingsReader reader, DotNettySslSetup? setup)
    {
        if (reader.HasClusterKey)
        {
            return PeerProtection.OwnAuthorities;
        }

        if (!reader.UsesPeerTls)
        {
            return PeerProtection.None;
        }

        if (reader.HasPeerPemFiles)
        {
            return PeerProtection.OwnAuthorities;
        }

        if (!(setup?.RequireMutualAuthentication ?? reader.Switch($"{Ssl}.require-mutual-authentication", true)))
        {
            return PeerProtection.None;
        }

        if (setup?.CustomValidator is not null)
        {
            return PeerProtection.Unknown;
        }

        bool suppressesValidation = setup?.SuppressValidation ?? reader.Switch($"{Ssl}.suppress-validation");
        return suppressesValidation ? PeerProtection.None : PeerProtection.ProcessAuthorities;
    }

    /// <summary>How many authorities of this process can certify peers; 0 when no certificate makes a peer.</summary>
    public static int CountAuthorities(SettingsReader reader, DotNettySslSetup? setup)
    {
        if (Of(reader, setup) != PeerProtection.ProcessAuthorities)
        {
            return 0;
        }

        using var trusted = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        return trusted.Certificates.Count;
    }

    /// <summary>Whether remoting listens on a transport other than the one whose settings are judged here.</summary>
    public static bool HasOtherTransport(SettingsReader reader) =>
        reader.Texts("akka.remote.enabled-transports").Any(path => path != HarmonyConfig.Tcp);

    /// <summary>Why a peer's certificate need not be for its host; null if it must, or if that is not known.</summary>
    public static string? MissingHostNameCheck(SettingsReader reader, DotNettySslSetup? setup)
    {
        if (!reader.UsesPeerTls || reader.HasPeerPemFiles)
        {
            return null;
        }

        if (setup is null)
        {
            return reader.Switch(RemotingDefaults.HostNameCheck, true) ? null : RemotingDefaults.HostNameCheck;
        }

        return setup is { CustomValidator: null, ValidateCertificateHostname: false }
            ? "ValidateCertificateHostname of SslOptions or DotNettySslSetup"
            : null;
    }
}
