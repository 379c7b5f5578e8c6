namespace HarmonyDB.Configuration;

/// <summary><c>harmony.transport</c>, and the bounds of the socket transport.</summary>
/// <param name="UsesSockets">Whether the setting is <c>sockets</c>.</param>
/// <param name="MaxConnections">The most connections in each direction.</param>
/// <param name="MaxBacklogBytes">The unsent bytes at which a connection takes no more frames.</param>
internal readonly record struct TransportSettings(bool UsesSockets, int MaxConnections, long MaxBacklogBytes)
{
    private const string Path = "harmony.transport";
    private const string Tcp = HarmonyConfig.Tcp;

    // A store's name and location have no effect without a thumbprint or a common name.
    private static readonly string[] SupportedSsl =
    [
        "suppress-validation", "require-mutual-authentication", "validate-certificate-hostname", "certificate",
        "certificate.path", "certificate.password", "certificate.store-name", "certificate.store-location",
    ];

    public static TransportSettings From(SettingsReader reader) => new(
        reader.Text(Path) == "sockets",
        reader.Number("harmony.peer.max-connections", 1, 1 << 16),
        reader.Bytes("harmony.peer.max-backlog-bytes", 64 << 10, 16L << 30));

    /// <summary>Adds a problem unless the chosen transport is the ActorSystem's, or will be by default.</summary>
    public static void CheckChoice(SettingsReader reader)
    {
        string name = reader.Text(Path);
        string? problem = (name, reader.TransportClass) switch
        {
            ("sockets", "" or RemotingDefaults.SocketTransport) =>
                FindUnsupported(reader) is { } setting ? Unsupported(setting) : null,
            ("sockets", var other) => $"{Path} = sockets would be ignored: this ActorSystem's transport is {other}. "
                + $"Create it with HarmonyConfig.ForRemoting or WithHarmonyDb, and leave {Tcp}.transport-class unset.",
            ("dotnetty", RemotingDefaults.SocketTransport) when !NeedsBothProtocols(reader) =>
                $"{Path} = dotnetty would be ignored: this ActorSystem was made with sockets. It has one transport; "
                + "set it in one place, for all databases, before the system is made.",
            ("dotnetty" or "auto", _) => null,
            _ => $"{Path} is \"{name}\"; it must be auto, sockets or dotnetty.",
        };
        if (problem is not null)
        {
            reader.Problems.Add(problem);
        }
    }

    /// <summary>Whether any database asks for sockets, which then serve the whole ActorSystem.</summary>
    public static bool AsksForSockets(SettingsReader reader) => IsNamed(reader, "sockets");

    /// <summary>Whether an ActorSystem gets sockets: it does, unless a setting names or needs DotNetty.</summary>
    public static bool ChoosesSockets(SettingsReader reader)
    {
        if (AsksForSockets(reader) || NeedsBothProtocols(reader))
        {
            return true;
        }

        // Without a file, the certificate comes from a DotNettySslSetup, which a configuration does not show.
        bool hasTlsInCode = reader.SslSetup is not null
            || (reader.UsesPeerTls && !reader.HasPeerPemFiles && reader.Text(Pkcs12File.Setting) is []);
        return !IsNamed(reader, "dotnetty") && !hasTlsInCode && FindUnsupported(reader) is null;
    }

    /// <summary>A setting of Akka.Remote that the socket transport cannot honour; null if there is none.</summary>
    public static string? FindUnsupported(SettingsReader reader)
    {
        const string Enabled = "akka.remote.enabled-transports";
        if (reader.Texts(Enabled) is [_, ..] enabled && !enabled.Contains(Tcp))
        {
            return $"{Enabled} without {Tcp}";
        }

        if (reader.TransportClass is not ("" or RemotingDefaults.SocketTransport))
        {
            return $"{Tcp}.transport-class";
        }

        return OtherThan("transport-protocol", "tcp")
            ?? OtherThan("byte-order", "little-endian", "big-endian")
            ?? OtherThan("enable-backwards-compatibility")
            ?? (reader.UsesPeerTls ? UnsupportedSsl() : null);

        // By a list of what is supported, so that a check that a later Akka.Remote adds is not skipped.
        string? UnsupportedSsl() => Directory.Exists(reader.Text($"{Tcp}.ssl.certificate.path"))
            ? $"a directory in {Tcp}.ssl.certificate.path"
            : reader.Keys($"{Tcp}.ssl")
                .Concat(reader.Keys($"{Tcp}.ssl.certificate").Select(key => $"certificate.{key}"))
                .Except(SupportedSsl)
                .Select(key => OtherThan($"ssl.{key}", "default-key-set"))
                .FirstOrDefault(setting => setting is not null);

        string? OtherThan(string key, params string[] values) =>
            reader.Keys($"{Tcp}.{key}").Any() || reader.Texts($"{Tcp}.{key}").Any(text =>
                SettingValues.ParseSwitch(text) != false && !values.Contains(text, StringComparer.OrdinalIgnoreCase))
                ? $"{Tcp}.{key}"
                : null;
    }

    public static string Unsupported(string setting) => $"The socket transport cannot honour {setting}. Remove "
        + $"that (certificates can go in {PeerTlsSettings.Section}), or set {Path} = dotnetty.";

    // DotNetty cannot take both TLS and clear text at one port.
    private static bool NeedsBothProtocols(SettingsReader reader) =>
        ClusterKey.From(reader) is { AcceptsClearText: true };

    private static bool IsNamed(SettingsReader reader, string transport) => reader.Keys(DatabaseSetup.Databases)
        .Select(name => $"{DatabaseSetup.Databases}.{name}.transport")
        .Append(Path)
        .Any(path => reader.Text(path) == transport);
}
