namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>The flags of etcd 3.4 to 3.6. In the lists below, a name that ends in <c>?</c> is a switch.</summary>
internal static class EtcdFlagTable
{
    private const string Experimental = "experimental-";

    private static readonly Dictionary<string, EtcdFlag> ByName = ((EtcdFlag[])
    [
        Copied("cert-file", "harmony.server.tls.cert-file"),
        Copied("key-file", "harmony.server.tls.key-file"),
        Copied("trusted-ca-file", "harmony.server.tls.trusted-ca-file"),
        Copied("client-cert-auth?", "harmony.server.tls.client-cert-auth"),
        Copied("peer-cert-file", "harmony.peer.tls.cert-file"),
        Copied("peer-key-file", "harmony.peer.tls.key-file"),
        Copied("peer-trusted-ca-file", "harmony.peer.tls.trusted-ca-file"),
        Copied("max-request-bytes", "harmony.limits.max-request-bytes"),
        Copied("max-txn-ops", "harmony.limits.max-txn-operations"),
        Copied("pre-vote?", "harmony.raft.pre-vote"),
        Copied("bcrypt-cost", "harmony.server.auth.bcrypt-cost"),

        // EtcdTopology, EtcdTuning and EtcdTokens translate these.
        .. Named(
            "config-file name data-dir listen-client-urls listen-client-http-urls advertise-client-urls",
            "listen-metrics-urls listen-peer-urls initial-advertise-peer-urls initial-cluster initial-cluster-state",
            "peer-client-cert-auth? heartbeat-interval election-timeout auto-compaction-mode auto-compaction-retention",
            "quota-backend-bytes max-concurrent-streams watch-progress-notify-interval",
            "warning-unary-request-duration log-level debug? auth-token auth-token-ttl"),

        .. Ignored(
            "the log is in the data directory, and harmony.log.retain-bytes bounds it",
            "wal-dir max-wals max-snapshots snapshot-count snapshot-catchup-entries"),
        .. Ignored(
            "it tunes etcd's storage engine",
            "backend-batch-interval backend-batch-limit backend-bbolt-freelist-type memory-mlock?",
            "compaction-batch-limit compaction-sleep-interval txn-mode-write-with-shared-buffer?",
            "bootstrap-defrag-threshold-megabytes stop-grpc-service-on-defrag?"),
        .. Ignored("writes are always flushed", "unsafe-no-fsync?"),
        .. Ignored(
            "members compare their state by default; see harmony.hash-check",
            "initial-corrupt-check? corrupt-check-time compact-hash-check-enabled? compact-hash-check-time"),
        .. Ignored("leases are always checkpointed", "enable-lease-checkpoint? enable-lease-checkpoint-persist?"),
        .. Ignored("each cluster gets a random id when it is bootstrapped", "initial-cluster-token"),
        .. Ignored("a membership change that would lose the quorum is always rejected", "strict-reconfig-check?"),
        .. Ignored(
            "the timeouts and options of sockets are fixed",
            "grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout raft-read-timeout",
            "raft-write-timeout socket-reuse-port? socket-reuse-address?"),
        .. Ignored(
            "the JSON gateway is always on, and needs no certificate of its own",
            "enable-grpc-gateway? client-cert-file client-key-file"),
        .. Ignored("requests from other origins are always rejected", "cors"),
        .. Ignored("all metrics are always on", "metrics"),
        .. Ignored(
            "the log goes to standard output, as text",
            "logger log-outputs log-output log-format log-package-levels enable-log-rotation?",
            "log-rotation-config-json"),
        .. Ignored(
            "there is no v2 API",
            "enable-v2? enable-v2v3 v2-deprecation discovery-fallback discovery-proxy proxy-failure-wait",
            "proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout"),
        .. Ignored(
            "HarmonyDB has no such option",
            "feature-gates enable-pprof? initial-election-tick-advance? max-learners downgrade-check-time",
            "warning-apply-duration wait-cluster-ready-timeout self-signed-cert-validity set-member-localaddr?",
            "peer-skip-client-san-verification? enable-distributed-tracing? distributed-tracing-address",
            "distributed-tracing-service-name distributed-tracing-instance-id distributed-tracing-sampling-rate",
            "discovery-srv-name discovery-dial-timeout discovery-request-timeout discovery-keepalive-time",
            "discovery-keepalive-timeout discovery-insecure-transport? discovery-insecure-skip-tls-verify?",
            "discovery-cert discovery-key discovery-cacert discovery-user discovery-password"),

        .. Rejected("create certificates, and name them with the flags for TLS files", "auto-tls? peer-auto-tls?"),
        .. Rejected("use short-lived certificates; they reload without a restart", "client-crl-file peer-crl-file"),
        .. Rejected("use a CA that signs only these clients", "client-cert-allowed-hostname client-cert-allowed-cn"),
        .. Rejected(
            "use --set harmony.peer.tls.allowed-names=[NAME], which matches common names and SANs alike",
            "peer-cert-allowed-cn peer-cert-allowed-hostname"),
        .. Rejected(
            "use one peer certificate for server and client authentication",
            "peer-client-cert-file peer-client-key-file"),
        .. Rejected("choose cipher suites in the configuration of the OS's TLS library", "cipher-suites"),
        .. Rejected(
            "list the members in --initial-cluster", "discovery discovery-srv discovery-token discovery-endpoints"),
        .. Rejected("stop the node and run harmony recover", "force-new-cluster?"),
        new("tls-min-version") { Unsupported = "TLS 1.2 and 1.3 are both accepted", Harmless = "TLS1.2" },
        new("tls-max-version") { Unsupported = "TLS 1.2 and 1.3 are both accepted", Harmless = "TLS1.3" },
        new("host-whitelist") { Unsupported = "use TLS with client certificates", Harmless = "*" },
        new("proxy") { Unsupported = "there is no v2 proxy", Harmless = "off" },
    ]).ToDictionary(flag => flag.Name, StringComparer.Ordinal);

    public static IEnumerable<EtcdFlag> All => ByName.Values;

    /// <summary>The flag of a name. etcd 3.6 dropped the prefix <c>experimental-</c>; both spellings count.</summary>
    public static EtcdFlag? Find(string name) => ByName.GetValueOrDefault(
        name.StartsWith(Experimental, StringComparison.Ordinal) ? name[Experimental.Length..] : name);

    private static IEnumerable<EtcdFlag> Named(params string[] names) =>
        from name in names.SelectMany(line => line.Split(' '))
        select new EtcdFlag(name.TrimEnd('?')) { IsSwitch = name.EndsWith('?') };

    private static EtcdFlag Copied(string name, string setting) => Named(name).Single() with { Setting = setting };

    private static IEnumerable<EtcdFlag> Ignored(string reason, params string[] names) =>
        Named(names).Select(flag => flag with { IgnoredBecause = reason });

    private static IEnumerable<EtcdFlag> Rejected(string remedy, params string[] names) =>
        Named(names).Select(flag => flag with { Unsupported = remedy });
}
