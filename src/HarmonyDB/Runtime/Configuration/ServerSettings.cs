using System.Net;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.server</c>.</summary>
internal sealed record ServerSettings
{
    /// <summary>The ways to serve clear text beyond loopback, for messages.</summary>
    internal const string ClearTextRemedy =
        "If the network is protected otherwise, set harmony.server.insecure-transport = on to serve logins in clear "
        + "text, or harmony.server.insecure = on to serve anyone.";

    /// <summary>Where clients are served; null when neither <c>listen</c> nor a client URL gives an address.</summary>
    public required DnsEndPoint? Listen { get; init; }

    /// <summary>All addresses where clients are served; empty if there is only <see cref="Listen"/>.</summary>
    public IReadOnlyList<Uri> ListenUrls { get; init; } = [];

    /// <summary>Whether clients are served at 127.0.0.1 as well as at <see cref="Listen"/>.</summary>
    public bool ListensOnLoopback { get; init; }

    /// <summary>Further addresses that serve only metrics and health checks.</summary>
    public IReadOnlyList<Uri> MetricsUrls { get; init; } = [];

    /// <summary>Whether callers beyond loopback need neither TLS nor a login.</summary>
    public required bool Insecure { get; init; }

    /// <summary>Whether clients beyond loopback may use clear text. They still need a login.</summary>
    internal bool InsecureTransport { get; init; }

    /// <summary>Whether clear text beyond loopback is allowed for <see cref="MetricsUrls"/> alone.</summary>
    public bool InsecureMetrics { get; init; }

    /// <summary>TLS for clients; null: they are served in clear text.</summary>
    public ServerTlsSettings? Tls { get; init; }

    /// <summary>Tokens and password hashes.</summary>
    public ServerAuthSettings Auth { get; init; } = new();

    /// <summary>Most connections.</summary>
    public required int ConnectionsMaximum { get; init; }

    /// <summary>Most concurrent streaming calls, such as watches.</summary>
    public required int StreamsMaximum { get; init; }

    /// <summary>Most watches of all streams together.</summary>
    public int MaxWatches { get; init; } = 200_000;

    /// <summary>Most memory that responses to reads take together until they are sent, in bytes.</summary>
    public required long AnswerBytesMaximum { get; init; }

    /// <summary>Most concurrent streams in one connection.</summary>
    public required int StreamsPerConnectionMaximum { get; init; }

    /// <summary>The number of concurrent calls from which connections are read in turns (backpressure).</summary>
    public required int UnpacedCallsMaximum { get; init; }

    /// <summary>Whether the web console is served.</summary>
    public bool ServesConsole { get; init; } = true;

    /// <summary>DNS names under which browsers may open the console, those of the client URLs included.</summary>
    public IReadOnlyList<string> ConsoleHosts { get; init; } = [];

    internal static ServerSettings From(SettingsReader reader, MemberSettings self)
    {
        string listen = reader.Text("harmony.server.listen");
        bool isInsecure = reader.Switch("harmony.server.insecure");
        bool isTransportInsecure = reader.Switch("harmony.server.insecure-transport");
        bool allowsClearText = isInsecure || isTransportInsecure;
        var tls = ServerTlsSettings.From(reader);
        Uri[] urls = ListenUrlReader.Read(reader, "harmony.server.listen-urls", tls is not null, allowsClearText);
        bool areMetricsInsecure = reader.Switch("harmony.server.insecure-metrics");
        Uri[] metricsUrls = ListenUrlReader.Read(
            reader, "harmony.server.metrics-urls", tls is not null, allowsClearText || areMetricsInsecure,
            " harmony.server.insecure-metrics = on allows it for these URLs alone.");
        DnsEndPoint? endpoint = null;
        if (urls.Length > 0)
        {
            endpoint = new DnsEndPoint(urls[0].DnsSafeHost, urls[0].Port);
        }
        else if (listen.Length > 0)
        {
            endpoint = reader.Endpoint("harmony.server.listen", listen);
        }
        else if (self.ClientUrls.Count > 0 && Uri.TryCreate(self.ClientUrls[0], UriKind.Absolute, out Uri? first))
        {
            endpoint = new DnsEndPoint(first.DnsSafeHost, first.Port);
        }

        var settings = new ServerSettings
        {
            Listen = endpoint,
            ListensOnLoopback = reader.Switch("harmony.server.listen-on-loopback"),
            ServesConsole = reader.Switch("harmony.server.console.enabled"),
            ConsoleHosts =
            [
                .. reader.HostNames("harmony.server.console.hosts"),
                .. urls.Select(url => url.Host),
                .. self.ClientUrls.Select(
                    u => Uri.TryCreate(u, UriKind.Absolute, out Uri? url) ? url.Host : "localhost"),
            ],
            Auth = ServerAuthSettings.From(reader),
            ListenUrls = urls,
            MetricsUrls = metricsUrls,
            Insecure = isInsecure,
            InsecureTransport = isTransportInsecure,
            InsecureMetrics = areMetricsInsecure,
            Tls = tls,
            ConnectionsMaximum = reader.Number("harmony.server.max-connections", 1, 100_000),
            StreamsMaximum = reader.Number("harmony.server.max-streams", 1, 1_000_000),
            AnswerBytesMaximum =
                reader.Memory("harmony.server.max-answer-bytes", 1 << 20, 1L << 40, 128 << 20, 3 / 4.0),
            StreamsPerConnectionMaximum = reader.Number("harmony.server.max-streams-per-connection", 1, 1_000_000),
            MaxWatches = reader.Number("harmony.server.max-watches", 1, 10_000_000),
            UnpacedCallsMaximum = reader.Number("harmony.server.max-unpaced-calls", 1, 1_000_000),
        };
        if (urls.Length > 0)
        {
            if (listen.Length > 0)
            {
                reader.Problems.Add("harmony.server.listen and harmony.server.listen-urls are both set; remove one.");
            }

            if (tls is not null && urls.All(url => url.Scheme == Uri.UriSchemeHttp))
            {
                reader.Problems.Add("harmony.server.tls is set, but harmony.server.listen-urls has no https URL.");
            }

            return settings;
        }

        if (endpoint is not null && settings.Tls is null && !allowsClearText
            && !NodeSettings.IsLoopback(endpoint.Host))
        {
            reader.Problems.Add(
                $"harmony.server.listen is {endpoint.Host}:{endpoint.Port}, which is not loopback, and without TLS. "
                + $"Set harmony.server.tls.cert-file and key-file. {ClearTextRemedy}");
        }

        CheckClientUrls(reader, self, settings.Tls is not null, listen.Length > 0);
        return settings;
    }

    // These URLs are advertised to clients.
    private static void CheckClientUrls(SettingsReader reader, MemberSettings self, bool hasTls, bool hasListen)
    {
        string? UrlWith(string scheme) =>
            self.ClientUrls.FirstOrDefault(
                u => Uri.TryCreate(u, UriKind.Absolute, out Uri? url) && url.Scheme == scheme);
        if (hasTls && UrlWith(Uri.UriSchemeHttp) is { } clear)
        {
            reader.Problems.Add(
                $"This member's client-urls have {clear}, but harmony.server.tls is set. Begin them with https://.");
        }

        if (!hasTls && !hasListen && UrlWith(Uri.UriSchemeHttps) is { } secured)
        {
            reader.Problems.Add(
                $"This member's client-urls have {secured}, but harmony.server.tls.cert-file and key-file are "
                + $"not set. Set them, "
                + "or harmony.server.listen if something in front of the node has TLS for it.");
        }
    }
}
