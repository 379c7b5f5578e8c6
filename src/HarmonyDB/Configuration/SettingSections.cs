using System.Net;
using HarmonyDB.Watches;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.raft</c>.</summary>
public sealed record RaftSettings
{
    /// <summary>Time between a leader's heartbeats.</summary>
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>
    /// How long a leader waits for more entries before it sends the commit index alone; null to send it at once.
    /// </summary>
    public required TimeSpan? CommitNoticeDelay { get; init; }

    /// <summary>Whether a follower commits its own forwarded writes.</summary>
    internal bool DelegatesCommits { get; init; }

    /// <summary>Whether the lone reads of connected applications are confirmed by a follower.</summary>
    internal bool WitnessedReads { get; init; }

    /// <summary>Shortest time without a leader after which a follower asks for votes.</summary>
    public required TimeSpan ElectionTimeoutMinimum { get; init; }

    /// <summary>Longest such time.</summary>
    public required TimeSpan ElectionTimeoutMaximum { get; init; }

    /// <summary>Most bytes of entries in one AppendEntries.</summary>
    public required int AppendBytesMaximum { get; init; }

    /// <summary>Most AppendEntries in flight to one follower.</summary>
    public required int InflightAppendsMaximum { get; init; }

    /// <summary>Most bytes of them.</summary>
    public required long InflightBytesMaximum { get; init; }

    /// <summary>Most bytes of recent entries in memory.</summary>
    public required long TailBytesMaximum { get; init; }

    /// <summary>Most bytes of proposals without a quorum.</summary>
    public required long UncommittedBytesMaximum { get; init; }

    /// <summary>Most proposals without a quorum.</summary>
    public required int UncommittedEntriesMaximum { get; init; }

    /// <summary>Most committed log entries that a leader may not have applied yet and still accept writes.</summary>
    public required int UnappliedEntriesMaximum { get; init; }

    /// <summary>Whether a member asks for pre-votes before it campaigns.</summary>
    public required bool PreVote { get; init; }

    /// <summary>
    /// Whether a leader without a quorum steps down, and members ignore vote requests while they hear a leader.
    /// </summary>
    public required bool CheckQuorum { get; init; }

    /// <summary>Which linearizable reads are served under a lease.</summary>
    public required LeaseReadMode LeaseReads { get; init; }

    /// <summary>By how many percent of elapsed time a member's clock may be wrong.</summary>
    public required int ClockDriftPercent { get; init; }

    /// <summary>How old a write of another node may be that a local read misses.</summary>
    public TimeSpan MaxReadStaleness { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a lease of <see cref="LeaseReadMode.Everywhere"/> lasts.</summary>
    public TimeSpan ReadLeaseDuration { get; init; } = TimeSpan.FromMilliseconds(150);

    /// <summary>The read leases that this member wants; null for none.</summary>
    internal Raft.ReadLeaseTerms? ReadLeases => LeaseReads == LeaseReadMode.Everywhere
        ? new((int)ReadLeaseDuration.TotalMilliseconds, ClockDriftPercent)
        : null;

    /// <summary>Whether the members follow the rules of leases, so that a leader has one.</summary>
    internal bool KeepsLeases => LeaseReads != LeaseReadMode.Off && CheckQuorum;

    internal static RaftSettings From(SettingsReader reader)
    {
        TimeSpan minute = TimeSpan.FromMinutes(1);
        return new RaftSettings
        {
            HeartbeatInterval = reader.Duration(
                "harmony.raft.heartbeat-interval", TimeSpan.FromMilliseconds(5), TimeSpan.FromSeconds(10)),
            CommitNoticeDelay = reader.DurationOrOff(
                "harmony.raft.commit-notice-delay", TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100)),
            ElectionTimeoutMinimum = reader.Duration(
                "harmony.raft.election-timeout-min", TimeSpan.FromMilliseconds(15), minute),
            ElectionTimeoutMaximum = reader.Duration(
                "harmony.raft.election-timeout-max", TimeSpan.FromMilliseconds(15), minute),
            AppendBytesMaximum = (int)reader.Bytes("harmony.raft.max-append-bytes", 4 << 10, 1 << 20),
            InflightAppendsMaximum = reader.Number("harmony.raft.max-inflight-appends", 1, 1024),
            InflightBytesMaximum = reader.Bytes("harmony.raft.max-inflight-bytes", 64 << 10, 1 << 30),
            TailBytesMaximum = reader.Bytes("harmony.raft.max-tail-bytes", 1 << 20, 4L << 30),
            UncommittedBytesMaximum = reader.Bytes("harmony.raft.max-uncommitted-bytes", 1 << 20, 4L << 30),
            UncommittedEntriesMaximum = reader.Number("harmony.raft.max-uncommitted-entries", 16, 10_000_000),
            UnappliedEntriesMaximum = reader.Number("harmony.raft.max-unapplied-entries", 16, 10_000_000),
            PreVote = reader.Switch("harmony.raft.pre-vote"),
            CheckQuorum = reader.Switch("harmony.raft.check-quorum"),
            LeaseReads = ReadLeaseReads(reader),
            ReadLeaseDuration = reader.Duration(
                "harmony.raft.read-lease-duration", TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(3)),
            DelegatesCommits = reader.Switch("harmony.raft.delegate-commits"),
            WitnessedReads = reader.Switch("harmony.raft.witnessed-reads"),
            ClockDriftPercent = reader.Number("harmony.raft.max-clock-drift-percent", 1, 90),
            MaxReadStaleness = reader.Duration(
                "harmony.raft.max-read-staleness", TimeSpan.FromMilliseconds(20), TimeSpan.FromHours(1)),
        };
    }

    private static LeaseReadMode ReadLeaseReads(SettingsReader reader)
    {
        const string Path = "harmony.raft.lease-reads";
        string text = reader.Text(Path);
        switch (SettingValues.ParseSwitch(text))
        {
            case true:
                return LeaseReadMode.On;
            case null when text == "on-request":
                return LeaseReadMode.OnRequest;
            case null when text == "everywhere":
                return LeaseReadMode.Everywhere;
            case false:
                return LeaseReadMode.Off;
            default:
                reader.Problems.Add($"{Path} is \"{text}\"; it must be off, on-request, on or everywhere.");
                return LeaseReadMode.Off;
        }
    }
}

/// <summary>Which linearizable reads are served under a lease.</summary>
public enum LeaseReadMode
{
    /// <summary>None: there are no leases.</summary>
    Off,

    /// <summary>Those that ask for it with <see cref="Client.ReadConsistency.Lease"/>.</summary>
    OnRequest,

    /// <summary>All on the leader.</summary>
    On,

    /// <summary>
    /// All on every member, once all members have this mode; until then as <see cref="OnRequest"/>. It trusts the
    /// clocks' rates, and each write waits until the members that are reading have received it.
    /// </summary>
    Everywhere,
}

/// <summary><c>harmony.store</c>.</summary>
public sealed record StoreSettings
{
    /// <summary>Page size of a new file, in bytes.</summary>
    public required int PageSizeBytes { get; init; }

    /// <summary>Longest time between checkpoints.</summary>
    public required TimeSpan CheckpointInterval { get; init; }

    /// <summary>Most bytes applied between checkpoints.</summary>
    public required long CheckpointBytes { get; init; }

    /// <summary>
    /// Most bytes of pages that wait in memory to be written; up to a quarter more is kept of those that were.
    /// </summary>
    public required long UnwrittenBytesMaximum { get; init; }

    /// <summary>Most concurrent read transactions.</summary>
    public required int ReadersMaximum { get; init; }

    /// <summary>
    /// Size of the store's file, in bytes, above which the node raises a NOSPACE alarm; 0 for no quota.
    /// </summary>
    public long QuotaBytes { get; init; }

    /// <summary>How long reads trust a verified page; null for as long as the store is open.</summary>
    internal TimeSpan? ReverifyAfter { get; init; }

    internal static StoreSettings From(SettingsReader reader)
    {
        var settings = new StoreSettings
        {
            PageSizeBytes = (int)reader.Bytes("harmony.store.page-size", 4 << 10, 64 << 10),
            CheckpointInterval = reader.Duration(
                "harmony.store.checkpoint-interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            CheckpointBytes = reader.Bytes("harmony.store.checkpoint-bytes", 1 << 20, 16L << 30),
            UnwrittenBytesMaximum = reader.Bytes("harmony.store.max-unwritten-bytes", 1 << 20, 16L << 30),
            ReadersMaximum = reader.Number("harmony.store.max-readers", 16, 65536),
            QuotaBytes = reader.Bytes("harmony.store.quota-bytes", 0, 1L << 50),
            ReverifyAfter = reader.DurationOrOff(
                "harmony.store.reverify-after", TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(24)),
        };
        if (!int.IsPow2(settings.PageSizeBytes))
        {
            reader.Problems.Add(
                $"harmony.store.page-size is {settings.PageSizeBytes} bytes; it must be a power of two.");
        }

        return settings;
    }
}

/// <summary><c>harmony.limits</c>.</summary>
public sealed record LimitSettings
{
    /// <summary>
    /// The upper bound of <see cref="RequestBytesMaximum"/>, in bytes. Other members may have, or have had, a higher
    /// limit than this one, so their entries are accepted up to this size.
    /// </summary>
    internal const int RequestBytesLargest = 16 << 20;

    /// <summary>Bytes reserved for the framing around the largest request, in the log and on the wire.</summary>
    internal const int RequestOverheadBytes = 64 << 10;

    /// <summary>Longest key that can be put, in bytes.</summary>
    public required int KeyBytesMaximum { get; init; }

    /// <summary>Largest request, in bytes.</summary>
    public required int RequestBytesMaximum { get; init; }

    /// <summary>How long a request without a deadline of its own waits.</summary>
    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>Most requests a node holds at a time. By default more of the application's writes may wait.</summary>
    public required int PendingRequestsMaximum { get; init; }

    /// <summary>Most bytes of them.</summary>
    public required long PendingBytesMaximum { get; init; }

    /// <summary>Most commands in one log entry.</summary>
    public required int BatchCommandsMaximum { get; init; }

    /// <summary>Most comparisons, and most operations of a branch, in one transaction and those inside it.</summary>
    public required int TxnOperationsMaximum { get; init; }

    /// <summary>Most writes that wait for the leader. They cost less than a server's calls.</summary>
    internal int MaxWaitingWrites =>
        PendingRequestsMaximum < 10_000 ? PendingRequestsMaximum : PendingRequestsMaximum + 40_000;

    internal static LimitSettings From(SettingsReader reader) => new()
    {
        KeyBytesMaximum = (int)reader.Bytes("harmony.limits.max-key-bytes", 1, 32 << 10),
        RequestBytesMaximum = (int)reader.Bytes("harmony.limits.max-request-bytes", 1 << 10, RequestBytesLargest),
        RequestTimeout = reader.Duration(
            "harmony.limits.request-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
        PendingRequestsMaximum = reader.Number("harmony.limits.max-pending-requests", 1, 1_000_000),
        PendingBytesMaximum = reader.Bytes("harmony.limits.max-pending-bytes", 1 << 20, 16L << 30),
        BatchCommandsMaximum = reader.Number("harmony.limits.max-batch-commands", 1, 65536),
        TxnOperationsMaximum = reader.Number("harmony.limits.max-txn-operations", 1, 65536),
    };
}

/// <summary><c>harmony.watch</c>.</summary>
public sealed record WatchSettings
{
    /// <summary>The interval of progress notifications for idle watches that ask for them.</summary>
    public required TimeSpan ProgressInterval { get; init; }

    /// <summary>Most bytes of events that wait for one watcher; beyond, it reads the history.</summary>
    public required long BufferBytesMaximum { get; init; }

    /// <summary>Most bytes of events that wait for all watchers of the node together.</summary>
    public required long TotalBytesMaximum { get; init; }

    internal static WatchSettings From(SettingsReader reader) => new()
    {
        ProgressInterval = reader.Duration(
            "harmony.watch.progress-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1)),
        BufferBytesMaximum = reader.Bytes("harmony.watch.max-buffer-bytes", 1 << 10, 1 << 30),
        TotalBytesMaximum = reader.Bytes("harmony.watch.max-total-bytes", 1 << 10, 64L << 30),
    };

    internal WatchLimits ToLimits() =>
        new() { BufferBytesMaximum = BufferBytesMaximum, TotalBytesMaximum = TotalBytesMaximum };
}

/// <summary><c>harmony.server</c>.</summary>
public sealed record ServerSettings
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
            AnswerBytesMaximum = reader.Bytes("harmony.server.max-answer-bytes", 1 << 20, 1L << 40),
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
            && !HarmonySettings.IsLoopback(endpoint.Host))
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
