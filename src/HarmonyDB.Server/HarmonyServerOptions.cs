using System.Net;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server;

/// <summary>
/// Where and how a node serves its clients. The settings are those of <c>harmony.server</c> and <c>harmony.limits</c>.
/// </summary>
public sealed record HarmonyServerOptions
{
    // A message's allowed overhead beyond the request's own bytes. It equals etcd's, so that both reject the same
    // requests.
    private const int MessageOverheadBytes = 512 * 1024;

    /// <summary>
    /// An IP address, <c>localhost</c> (127.0.0.1), <c>*</c> (every address of the machine), or a name, of which the
    /// first address is taken. Default: 127.0.0.1.
    /// </summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>0 to 65535; 0 takes any free port. Default: 2379.</summary>
    public int Port { get; init; } = 2379;

    /// <summary>
    /// Where clients are served, in place of <see cref="Host"/> and <see cref="Port"/>. An <c>http</c> URL is clear
    /// text, and an <c>https</c> URL uses <see cref="Tls"/>. Port 0 takes any free port. Default: empty.
    /// </summary>
    public IReadOnlyList<Uri> ListenUrls { get; init; } = [];

    /// <summary>
    /// Further URLs that serve only <c>/metrics</c>, <c>/health</c>, <c>/livez</c>, <c>/readyz</c> and
    /// <c>/version</c>, to 64 connections each. Default: empty.
    /// </summary>
    public IReadOnlyList<Uri> MetricsUrls { get; init; } = [];

    /// <summary>
    /// Serves callers beyond loopback without TLS, and without a login or a client certificate. Danger: while
    /// authentication is off, anyone who reaches the port reads and writes everything.
    /// </summary>
    public bool Insecure { get; init; }

    /// <summary>
    /// Allows clear text beyond loopback, as behind a proxy that has TLS. Callers there still need a login. Default:
    /// false.
    /// </summary>
    public bool InsecureTransport { get; init; }

    /// <summary>
    /// Allows clear text beyond loopback for <see cref="MetricsUrls"/> alone. Anyone who reaches them reads metrics and
    /// health, but no keys. Default: false.
    /// </summary>
    public bool InsecureMetrics { get; init; }

    /// <summary>
    /// The server's certificate and its requirements for clients' certificates; null for clear text. Its files are read
    /// again when they change. Default: null.
    /// </summary>
    internal ServerTlsSettings? Tls { get; init; }

    /// <summary>
    /// Whether clients are also served at 127.0.0.1, with the same port and TLS, if <see cref="Host"/> is one of the
    /// machine's other addresses. No effect with <see cref="ListenUrls"/>. Default: false.
    /// </summary>
    internal bool ListensOnLoopback { get; init; }

    /// <summary>Whether the web console is served at <c>/console/</c>. Default: true.</summary>
    public bool ServesConsole { get; init; } = true;

    /// <summary>
    /// DNS names under which browsers may open the console, besides IP addresses, <c>localhost</c> and
    /// <see cref="Host"/>. Other names get 403, which prevents DNS rebinding. Default: none.
    /// </summary>
    public IReadOnlyList<string> ConsoleHosts { get; init; } = [];

    /// <summary>Tokens and password hashes. Default: simple tokens of 5 min, bcrypt cost 10.</summary>
    internal ServerAuthSettings Auth { get; init; } = new();

    /// <summary>
    /// Largest request in bytes, 1 KiB to 16 MiB; the same as the database's own limit. Default: 1.5 MiB.
    /// </summary>
    public int MaxRequestBytes { get; init; } = 1536 * 1024;

    /// <summary>
    /// Most gRPC calls at a time, streaming ones not counted; beyond it they are rejected at once. 1 to 1,000,000.
    /// Default: 10,000.
    /// </summary>
    public int MaxPendingRequests { get; init; } = 10_000;

    /// <summary>
    /// The maximum total bytes of partly received messages; calls beyond it are rejected. 1 MiB to 16 GiB. Default: 256
    /// MiB.
    /// </summary>
    public long MaxPendingBytes { get; init; } = 256L << 20;

    /// <summary>
    /// Most streaming calls at a time, such as watches; beyond it they are rejected at once. 1 to 1,000,000. Default:
    /// 110,000.
    /// </summary>
    public int MaxStreams { get; init; } = 110_000;

    /// <summary>
    /// Most watches of all streams together; further ones are canceled as too many requests. A watch counts once more
    /// for each KiB of its request. 1 to 10,000,000. Default: 200,000.
    /// </summary>
    public int MaxWatches { get; init; } = 200_000;

    /// <summary>
    /// Most memory that responses to reads take together until they are sent. Reads wait for memory, and large ranges
    /// are sent in pieces. 1 MiB to 1 TiB. Default: 128 MiB.
    /// </summary>
    internal long MaxAnswerBytes { get; init; } = 128 * 1024 * 1024;

    /// <summary>
    /// The maximum number of connections. New ones beyond it are closed, except 16 clear-text HTTP/1.1 connections for
    /// health probes. With TLS, as many again may be in their handshake; beyond that the oldest of those are closed. On
    /// Linux it is lowered if it would leave fewer than 512 file descriptors. 1 to 100,000. Default: 2,000.
    /// </summary>
    public int MaxConnections { get; init; } = 2_000;

    /// <summary>
    /// Most concurrent streams in one HTTP/2 connection. A client's further calls wait without an error, so the default
    /// leaves room for <see cref="MaxStreams"/> and <see cref="MaxPendingRequests"/>. 1 to 1,000,000. Default: 120,000.
    /// </summary>
    internal int MaxStreamsPerConnection { get; init; } = 120_000;

    /// <summary>
    /// The number of concurrent unary calls at which the server applies backpressure: it lowers concurrency to 1/8 of
    /// this and reads busy connections round-robin, so the excess waits in the clients. A call counts once more per 16
    /// KiB of its message, and queued thread pool work counts too. 1 to 1,000,000. Default: 2,000.
    /// </summary>
    internal int MaxUnpacedCalls { get; init; } = 2_000;

    /// <summary>
    /// How long a connection may take to send the first byte, the TLS handshake, and the headers of a request. 10 ms to
    /// 10 min. Default: 10 s.
    /// </summary>
    internal TimeSpan RequestHeadersTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long <c>/health</c> waits for a linearizable read. 10 ms to 1 min. Default: 1.5 s.</summary>
    internal TimeSpan HealthTimeout { get; init; } = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// How long a node may be without a leader before it ends the watches that sent <c>hasleader</c>, so that they fail
    /// over. 100 ms to 10 min. Default: 3 s, as in etcd.
    /// </summary>
    internal TimeSpan NoLeaderTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long stopping lets running requests finish before it aborts them. 0 to 1 min. Default: 5 s.
    /// </summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Where faults are logged; null for nowhere. Only warnings and errors are logged.</summary>
    public ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>Longest message of a caller, in bytes.</summary>
    internal int MaxMessageBytes => MaxRequestBytes + MessageOverheadBytes;

    /// <summary>
    /// How long a caller may read nothing of its response before the call is aborted, since it holds memory that others
    /// need (S1).
    /// </summary>
    internal TimeSpan SendTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Lists the databases of this process; null if only the served one is known.</summary>
    internal Func<IEnumerable<Etcd.NodeDatabase>>? Databases { get; init; }

    /// <summary>Whether a request comes from loopback.</summary>
    internal Func<Microsoft.AspNetCore.Http.HttpContext, bool> IsLocal { get; init; } = Services.LoopbackGate.IsLocal;

    /// <summary>The clock for polling the files of <see cref="Tls"/>.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// The options from a node's own settings in <c>harmony.server</c> and <c>harmony.limits</c>. Faults are logged
    /// where the node logs.
    /// </summary>
    /// <param name="database">The node.</param>
    /// <exception cref="ConfigurationProblemException">
    /// The node has neither <c>harmony.server.listen</c> nor client URLs: there is no address to listen at.
    /// </exception>
    public static HarmonyServerOptions From(HarmonyDb database)
    {
        ArgumentNullException.ThrowIfNull(database);
        _ = ListenOf(database.Settings.All);
        return From(database.Settings.All, database.LoggerFactory);
    }

    /// <summary>The options from settings. If those name no address, it is 127.0.0.1:2379.</summary>
    internal static HarmonyServerOptions From(NodeSettings settings, ILoggerFactory loggers)
    {
        var listen = settings.Server.Listen ?? new DnsEndPoint("127.0.0.1", 2379);
        return new HarmonyServerOptions
        {
            Host = listen.Host,
            Port = listen.Port,
            ListenUrls = settings.Server.ListenUrls,
            MetricsUrls = settings.Server.MetricsUrls,
            ListensOnLoopback = settings.Server.ListensOnLoopback,
            Insecure = settings.Server.Insecure,
            InsecureTransport = settings.Server.InsecureTransport,
            InsecureMetrics = settings.Server.InsecureMetrics,
            Tls = settings.Server.Tls,
            ServesConsole = settings.Server.ServesConsole,
            ConsoleHosts = settings.Server.ConsoleHosts,
            Auth = settings.Server.Auth,
            MaxConnections = settings.Server.ConnectionsMaximum,
            MaxStreamsPerConnection = settings.Server.StreamsPerConnectionMaximum,
            MaxUnpacedCalls = settings.Server.UnpacedCallsMaximum,
            MaxRequestBytes = settings.Limits.RequestBytesMaximum,
            MaxStreams = settings.Server.StreamsMaximum,
            MaxWatches = settings.Server.MaxWatches,
            MaxAnswerBytes = settings.Server.AnswerBytesMaximum,
            MaxPendingRequests = settings.Limits.PendingRequestsMaximum,
            MaxPendingBytes = settings.Limits.PendingBytesMaximum,
            LoggerFactory = loggers,
        };
    }

    /// <exception cref="ConfigurationProblemException">There is no address to listen at.</exception>
    internal static DnsEndPoint ListenOf(NodeSettings settings) =>
        settings.Server.Listen
        ?? throw new ConfigurationProblemException(
            $"No client address is configured. Give {settings.Name} client-urls in harmony.cluster.members, or set "
            + "harmony.server.listen.");

    /// <exception cref="ArgumentException">A setting is out of its range (S16).</exception>
    internal void ThrowIfOutOfRange()
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(Host);
        ThrowUnless(Port is >= 0 and <= 65535, nameof(Port), "0 to 65535");
        ThrowUnless(Auth.BcryptCost is >= 4 and <= 31, nameof(Auth.BcryptCost), "4 to 31");
        ThrowUnless(
            IsWithin(Auth.TokenTimeToLive, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            nameof(Auth.TokenTimeToLive),
            "1 s to 365 days");
        ThrowUnless(ListenUrls.All(CanListenAt), nameof(ListenUrls), "http URLs, or https URLs with Tls");
        ThrowUnless(MetricsUrls.All(CanListenAt), nameof(MetricsUrls), "http URLs, or https URLs with Tls");
        ThrowUnless(MaxRequestBytes is >= 1024 and <= 16 * 1024 * 1024, nameof(MaxRequestBytes), "1 KiB to 16 MiB");
        ThrowUnless(MaxPendingRequests is >= 1 and <= 1_000_000, nameof(MaxPendingRequests), "1 to 1,000,000");
        ThrowUnless(MaxPendingBytes is >= 1L << 20 and <= 16L << 30, nameof(MaxPendingBytes), "1 MiB to 16 GiB");
        ThrowUnless(MaxStreams is >= 1 and <= 1_000_000, nameof(MaxStreams), "1 to 1,000,000");
        ThrowUnless(MaxAnswerBytes is >= 1L << 20 and <= 1L << 40, nameof(MaxAnswerBytes), "1 MiB to 1 TiB");
        ThrowUnless(MaxConnections is >= 1 and <= 100_000, nameof(MaxConnections), "1 to 100,000");
        ThrowUnless(
            MaxStreamsPerConnection is >= 1 and <= 1_000_000, nameof(MaxStreamsPerConnection), "1 to 1,000,000");
        ThrowUnless(MaxWatches is >= 1 and <= 10_000_000, nameof(MaxWatches), "1 to 10,000,000");
        ThrowUnless(MaxUnpacedCalls is >= 1 and <= 1_000_000, nameof(MaxUnpacedCalls), "1 to 1,000,000");
        ThrowUnless(
            IsWithin(RequestHeadersTimeout, TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(10)),
            nameof(RequestHeadersTimeout),
            "10 ms to 10 min");
        ThrowUnless(
            IsWithin(HealthTimeout, TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
            nameof(HealthTimeout),
            "10 ms to 1 min");
        ThrowUnless(
            IsWithin(NoLeaderTimeout, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
            nameof(NoLeaderTimeout),
            "100 ms to 10 min");
        ThrowUnless(IsWithin(StopTimeout, TimeSpan.Zero, TimeSpan.FromMinutes(1)), nameof(StopTimeout), "0 to 1 min");
    }

    private bool CanListenAt(Uri url) =>
        url.IsAbsoluteUri && (url.Scheme == Uri.UriSchemeHttp || (url.Scheme == Uri.UriSchemeHttps && Tls is not null));

    private static bool IsWithin(TimeSpan value, TimeSpan least, TimeSpan most) => value >= least && value <= most;

    private static void ThrowUnless(bool isInRange, string name, string range)
    {
        if (!isInRange)
        {
            throw new ArgumentOutOfRangeException(name, $"{name} must be {range}.");
        }
    }
}
