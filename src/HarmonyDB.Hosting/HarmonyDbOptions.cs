using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;

namespace HarmonyDB.Hosting;

/// <summary>One database of an ActorSystem. An option that is set overrides the HOCON setting that it names.</summary>
public sealed class HarmonyDbOptions
{
    /// <summary>
    /// The database's name: 1 to 32 letters, digits, '-' and '_'. It is the key of its <c>IHarmonyDb</c> service, and
    /// its settings are under <c>harmony.databases.NAME</c>. Null, the default, is the unnamed database.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// <c>connection-string</c>: the servers that have the data, as in
    /// <c>Endpoints=https://a:2379,https://b:2379;Username=shop;Password=secret</c>, or a bare URL. <c>CaFile</c>,
    /// <c>CertificateFile</c> and <c>KeyFile</c> name PEM files for TLS. The process then opens no data directory and
    /// no port, and its start does not wait for the servers. Default: for the unnamed database,
    /// <c>ConnectionStrings:harmony</c> or <c>Harmony:ConnectionString</c> of the host's configuration; without a
    /// string, the database is embedded.
    /// </summary>
    /// <remarks>
    /// An empty or malformed string fails the start, and so does an option for local data, such as
    /// <see cref="DataDirectory"/>. <see cref="Temporary"/> overrides the string.
    /// </remarks>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// <c>data-dir</c>: where this node keeps its data, relative to the working directory. Default:
    /// <c>harmony-data</c>, or <c>harmony-data-NAME</c>, if that exists or the host's environment is Development.
    /// Otherwise the start fails without it. A node without data needs none.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// <c>temporary</c>: for tests. The database starts empty in a directory of its own, and is deleted when it stops.
    /// It leaves <see cref="DataDirectory"/>, the backups and the archive alone. It is a single node, and fails if
    /// there are other members or Akka.Cluster nodes. Default: <c>Harmony:Temporary</c> of the host's
    /// <c>IConfiguration</c>, or else false. That key fails the start in the environment Production.
    /// </summary>
    public bool? Temporary { get; set; }

    /// <summary>
    /// <c>cluster.members</c>: the <c>host:port</c> of each member's remoting, in the same order on every node. A node
    /// that is not listed holds no data. If it is empty, the default, the members come from Akka.Cluster.
    /// </summary>
    public IReadOnlyList<string> Members { get; set; } = [];

    /// <summary>
    /// <c>harmony.peer.cluster-key</c>: the secret that all nodes share. It gives the ActorSystem's remoting mutual
    /// TLS, the application's messages included, and leaves its addresses as they are. A node whose remoting is beyond
    /// loopback does not start without it or certificates. <c>harmony new-cluster-key</c> prints one.
    /// </summary>
    /// <remarks>
    /// A key is 32 random bytes in base64; anything else fails the start. To change it by rolling restarts, give a list
    /// with commas: a node uses the first entry and accepts all, and <c>none</c> stands for clear text.
    /// </remarks>
    public string? ClusterKey { get; set; }

    /// <summary>
    /// <c>cluster.role</c>: the Akka.Cluster role of the nodes that hold data. Default: <c>harmony</c>.
    /// </summary>
    public string? Role { get; set; }

    /// <summary>
    /// <c>cluster.expected-members</c>: how many nodes with the role vote; 1, 3, 5 or 7. A new cluster waits until as
    /// many are up. The number of voters falls once all nodes have a lower value. Default: 3.
    /// </summary>
    public int? ExpectedMembers { get; set; }

    /// <summary>
    /// Whether nodes with empty data directories may start a new, empty database. They never do beside an archive or
    /// backups of an earlier one. False forbids it without those too: lost volumes then stop a rollout. It sets
    /// <c>cluster.join = on</c>, and needs Akka.Cluster or <see cref="Members"/>. Default: true.
    /// </summary>
    public bool AllowBootstrap { get; set; } = true;

    /// <summary>
    /// Whether the split brain resolver keeps the side with this database's quorum. Set it for the same database on
    /// every node. Its members must come from Akka.Cluster. Default: the first such database that a node adds decides.
    /// </summary>
    public bool DecidesSplitBrain { get; set; }

    /// <summary>
    /// <c>cluster.zone</c>: this node's zone or rack; 1 to 63 ASCII letters, digits, '-', '_' and '.', or <c>off</c>
    /// for none. Voters are spread over the zones. It is ignored with a warning unless the members come from
    /// Akka.Cluster. Default: NAME, if the node has exactly one Akka.Cluster role <c>zone-NAME</c>.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>
    /// <c>cluster.id</c>: the id of the only database that this node may join or serve, in hexadecimal as the log
    /// prints it. The node then never bootstraps a database, and the data directory of another one fails its start and
    /// stays unchanged. A restore or a recovery gives a database a new id. Default: any database.
    /// </summary>
    public string? ClusterId { get; set; }

    /// <summary>
    /// <c>transport</c>: Akka.Remote's transport for the whole ActorSystem, the application's messages included. The
    /// start fails if databases disagree, or if it cannot honour a setting of remoting. Default: sockets, unless a
    /// setting of remoting needs DotNetty.
    /// </summary>
    public HarmonyTransport? Transport { get; set; }

    /// <summary>
    /// <c>raft.lease-reads</c>: which linearizable reads trust the clocks' rates instead of asking a quorum.
    /// <see cref="LeaseReadMode.Everywhere"/> lets every member answer them from its own store. Default: on request.
    /// </summary>
    public LeaseReadMode? LeaseReads { get; set; }

    /// <summary>
    /// Further settings, as HOCON relative to the database's section, such as <c>limits.request-timeout = 10s</c>.
    /// </summary>
    public string? Hocon { get; set; }

    /// <inheritdoc cref="HarmonyDbHostOptions.StopsHostOnFailure"/>
    public bool StopsHostOnFailure { get; set; } = true;

    /// <inheritdoc cref="HarmonyDbHostOptions.StopDeadline"/>
    public TimeSpan? StopDeadline { get; set => field = SignalledStop.Valid(value); }

    internal bool RequiresConnectionString { get; private set; }

    /// <summary>
    /// Sets <see cref="ConnectionString"/>, and fails the host's start if it is null and no other setting gives one.
    /// Use it in production, where a missing setting must not start an empty embedded database. A temporary database
    /// needs no string.
    /// </summary>
    public void RequireConnectionString(string? value)
    {
        ConnectionString = value ?? ConnectionString;
        RequiresConnectionString = true;
    }

    /// <summary>The path of a database's section.</summary>
    internal static string SectionOf(string? name) => name is null ? "harmony" : $"{DatabaseSetup.Databases}.{name}";

    /// <summary>A text as a HOCON string.</summary>
    internal static string Quote(string text) => HoconText.Quote(text);

    /// <summary>The options as settings in the database's section.</summary>
    /// <exception cref="ConfigurationProblemException"><see cref="Hocon"/> cannot be parsed.</exception>
    internal Config ToConfig()
    {
        IEnumerable<string> members = Members.Select(address => PeerAddress.Normalize(address ?? "")).Select(address =>
            $"{{ name = {Quote(DiscoverySettings.NameOf(address))}, raft-address = {Quote(address)} }}");
        string leaseReads = LeaseReads == LeaseReadMode.OnRequest ? "on-request" : $"{LeaseReads}".ToLowerInvariant();
        string options = $"""
            {(ConnectionString is null ? "" : $"{ConnectionStrings.Key} = {Quote(ConnectionString)}")}
            {(DataDirectory is null ? "" : $"data-dir = {Quote(DataDirectory)}")}
            {(Temporary is { } temporary ? $"temporary = {(temporary ? "on" : "off")}" : "")}
            {(Role is null ? "" : $"cluster.role = {Quote(Role)}")}
            {(ExpectedMembers is null ? "" : $"cluster.expected-members = {ExpectedMembers}")}
            {(Zone is null ? "" : $"cluster.zone = {Quote(Zone)}")}
            {(ClusterId is null ? "" : $"cluster.id = {Quote(ClusterId)}")}
            {(Transport is { } transport ? $"transport = {transport.ToString().ToLowerInvariant()}" : "")}
            {(LeaseReads is null ? "" : $"raft.lease-reads = {leaseReads}")}
            {(AllowBootstrap ? "" : "cluster.join = on")}
            {(Members.Count == 0 ? "" : $"cluster.members = [{string.Join(", ", members)}]")}
            """;
        Config section = HarmonyConfig.Parse(options).WithFallback(HarmonyConfig.Parse(Hocon ?? ""));
        Config own = section.IsEmpty
            ? Config.Empty
            : Enumerable.Reverse(SectionOf(Name).Split('.')).Aggregate(section, (inner, key) => inner.Root.AtKey(key));

        // Remoting has one key for all databases.
        return ClusterKey is null
            ? own
            : own.WithFallback(HarmonyConfig.Parse($"{Configuration.ClusterKey.Setting} = {Quote(ClusterKey)}"));
    }
}
