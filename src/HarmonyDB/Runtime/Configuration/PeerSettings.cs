using System.Net;
using HarmonyDB.Messages;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.peer</c>: the port that the other members connect to.</summary>
internal sealed record PeerSettings
{
    /// <summary>Where remoting listens; null for this member's <c>raft-address</c>.</summary>
    public DnsEndPoint? Listen { get; init; }

    /// <summary>TLS from PEM files; null if there is none, or it is configured in the <c>akka</c> section.</summary>
    public PeerTlsSettings? Tls { get; init; }

    /// <summary>The scheme of the peer URLs that etcd's clients are shown: tcp, http or https.</summary>
    public string UrlScheme { get; init; } = "tcp";

    internal TransportSettings Transport { get; private init; }

    /// <summary>The cluster key; null if there is none.</summary>
    internal ClusterKey? Key { get; private init; }

    /// <summary>The setting that takes the port beyond loopback; null if none does, or it may be insecure.</summary>
    internal string? ExposedBy { get; private init; }

    internal static PeerSettings From(SettingsReader reader, MemberSettings self, bool isInsecure)
    {
        const string ListenPath = "harmony.peer.listen";
        const string HostnamePath = $"{HarmonyConfig.Tcp}.hostname";
        string listen = reader.Text(ListenPath);
        var settings = new PeerSettings
        {
            Listen = listen.Length > 0 ? reader.Endpoint(ListenPath, listen) : null,
            Tls = PeerTlsSettings.From(reader),
            Key = ClusterKey.From(reader),
            Transport = TransportSettings.From(reader),
            UrlScheme = reader.Text("harmony.peer.url-scheme"),
        };
        TransportSettings.CheckChoice(reader);
        if (settings.UrlScheme is not ("tcp" or "http" or "https"))
        {
            reader.Problems.Add($"harmony.peer.url-scheme is \"{settings.UrlScheme}\"; it must be tcp, http or https.");
        }

        // Without a host name, the transport binds all addresses, whatever the public one is.
        bool bindsAll = reader.HasRemoting && reader.Text(HostnamePath) is [];
        (string Setting, string? Host)[] hosts =
        [
            ($"raft-address {self.RaftAddress}", PeerAddress.Parse(self.RaftAddress)?.Host),
            ($"{ListenPath} {listen}", settings.Listen?.Host),
            ($"{HostnamePath} {reader.Text(HostnamePath)}", reader.Text(HostnamePath)),
            ($"{HostnamePath}, which is empty for all addresses,", bindsAll ? "0.0.0.0" : null),
        ];
        string? open = Array.Find(hosts, h => h.Host is { Length: > 0 } && !NodeSettings.IsLoopback(h.Host)).Setting;
        if (settings.Key is { AcceptsClearText: true })
        {
            reader.Warnings.Add(
                $"{ClusterKey.Setting} (ClusterKey) has the entry none, so peers need no key yet. Finish the steps "
                + "in docs/operate/security.md#change-the-key.");
        }

        if (open is null || isInsecure)
        {
            return settings;
        }

        CheckProtection(reader, open);
        return settings with { ExposedBy = open };
    }

    private static void CheckProtection(SettingsReader reader, string open)
    {
        PeerProtection protection = PeerProtections.Of(reader, reader.SslSetup);
        if (protection == PeerProtection.None)
        {
            reader.Problems.Add(
                $"This member's {open} is not loopback, and its peers need no key or certificate. Anyone who reaches "
                + $"it could read and write everything. Give all nodes the same {ClusterKey.Setting} (ClusterKey); "
                + $"{ClusterKey.HowToMake}. In a cluster that already runs without one, begin with \"none,KEY\": see "
                + "docs/operate/security.md#change-the-key. Or set harmony.server.insecure = on if the network is "
                + "protected otherwise.");
        }
        else if (PeerProtections.HasOtherTransport(reader))
        {
            reader.Problems.Add(
                $"This member's {open} is not loopback, and akka.remote.enabled-transports has a transport that "
                + "HarmonyDB does not protect. Any peer that it accepts can read and write everything. Remove it, or "
                + "set harmony.server.insecure = on if it accepts only your nodes.");
        }
        else if (protection == PeerProtection.Unknown)
        {
            reader.Warnings.Add(
                $"This member's {open} is not loopback, and the application's own validator decides who may connect. "
                + "Any peer that it accepts can read and write everything. If it accepts only your nodes, "
                + "set harmony.server.insecure = on to end this warning, or use harmony.peer.tls.");
        }
    }
}

/// <summary><c>harmony.peer.tls</c>: mutual TLS between the members. All files are PEM.</summary>
internal sealed record PeerTlsSettings
{
    internal const string Section = "harmony.peer.tls";

    private PeerTlsSettings()
    {
    }

    /// <summary>This node's certificate, for server and client authentication.</summary>
    public required string CertificateFile { get; init; }

    /// <summary>Its private key, without a passphrase.</summary>
    public required string KeyFile { get; init; }

    /// <summary>The certificates that peers' certificates must come from; each is a trust anchor.</summary>
    public required string TrustedCaFile { get; init; }

    /// <summary>A peer's certificate must have one of these names; empty allows any certificate of the CAs.</summary>
    public required IReadOnlyList<string> AllowedNames { get; init; }

    internal static PeerTlsSettings? From(SettingsReader reader)
    {
        var settings = new PeerTlsSettings
        {
            CertificateFile = reader.FilePath($"{Section}.cert-file"),
            KeyFile = reader.FilePath($"{Section}.key-file"),
            TrustedCaFile = reader.FilePath($"{Section}.trusted-ca-file"),
            AllowedNames = reader.Texts($"{Section}.allowed-names"),
        };
        (string Name, bool IsSet)[] parts =
        [
            ("cert-file", settings.CertificateFile.Length > 0),
            ("key-file", settings.KeyFile.Length > 0),
            ("trusted-ca-file", settings.TrustedCaFile.Length > 0),
            ("allowed-names", settings.AllowedNames.Count > 0),
        ];
        if (Array.Find(parts, part => part.IsSet).Name is not { } given)
        {
            return null;
        }

        if (FindProblem() is { } problem)
        {
            reader.Problems.Add($"{Section}.{problem}.");
        }

        return settings;

        string? FindProblem()
        {
            if (!parts[..3].All(part => part.IsSet))
            {
                return $"{given} is set, and peer TLS needs all of cert-file, key-file and trusted-ca-file";
            }

            if (settings.AllowedNames.FirstOrDefault(name => !IsNamePattern(name)) is { } wrong)
            {
                return $"allowed-names has \"{wrong}\"; "
                    + "give a list of names, IP addresses or patterns like *.example.org";
            }

            if (reader.Text($"{HarmonyConfig.Tcp}.ssl.certificate.path").Length > 0)
            {
                return $"cert-file is set, and so is {HarmonyConfig.Tcp}.ssl.certificate.path; remove one of them";
            }

            if (!reader.UsesPeerTls || !UsesOwnTransport(reader))
            {
                return "cert-file would be ignored. Create the ActorSystem with HarmonyConfig.ForRemoting or "
                    + $"WithHarmonyDb, and leave enable-ssl and transport-class in {HarmonyConfig.Tcp} unset";
            }

            return null;
        }
    }

    /// <summary>Whether TLS goes through one of HarmonyDB's transports, or will by default.</summary>
    internal static bool UsesOwnTransport(SettingsReader reader) =>
        reader.TransportClass is "" or RemotingDefaults.TlsTransport or RemotingDefaults.SocketTransport;

    private static bool IsNamePattern(string name) =>
        name.Length > 0 && !name.Contains(',') && name.LastIndexOf('*') is var star
        && (star < 0 || (star == 0 && name is ['*', '.', _, ..]));
}
