using HarmonyDB.Server.Client;

namespace HarmonyDB.Testing;

/// <summary>What cluster to run.</summary>
public sealed record ClusterProcessesOptions
{
    /// <summary>Number of nodes, 1 to 7.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Number of nodes that may join later.</summary>
    public int JoiningNodes { get; init; }

    /// <summary>
    /// A directory on the disk that is to be used; null for the system's temporary directory. What is created in it is
    /// deleted at the end.
    /// </summary>
    public string? ParentFolder { get; init; }

    /// <summary>
    /// The directory with the build of <c>harmony</c> that is run; by default the one that was built with this program.
    /// </summary>
    public string ProgramFolder { get; init; } = AppContext.BaseDirectory;

    /// <summary>HOCON lines added to every node's configuration.</summary>
    public string ExtraConfiguration { get; init; } = "";

    /// <summary>
    /// A command and its arguments that each node is run under, for the directory of that node; none by default.
    /// </summary>
    public Func<string, IReadOnlyList<string>> Wrapper { get; init; } = _ => [];

    /// <summary>
    /// The data directory of a node, by its name; null for a directory <c>data</c> in the node's own. The caller that
    /// chooses it also deletes it.
    /// </summary>
    public Func<string, string>? DataFolder { get; init; }

    /// <summary>
    /// A network that each node gets a namespace of, joining ones too; null for the loopback. Its creator disposes it,
    /// after the cluster.
    /// </summary>
    public NetworkNamespaces? Network { get; init; }

    /// <summary>With <see cref="Network"/>: whether clients can also come over the peers' links.</summary>
    public bool ServesClientsAtPeerAddress { get; init; }

    /// <summary>
    /// Whether the members find each other by Akka.Cluster, and follow it ever after, instead of a list that all of
    /// them have.
    /// </summary>
    public bool MembersFromAkkaCluster { get; init; }

    /// <summary>The PEM files for the client ports, which ask for no client certificate; null for no TLS.</summary>
    public (string Certificate, string Key, string TrustedCa)? ClientTls { get; init; }

    /// <summary>The user who reads the nodes' status once authentication is on.</summary>
    public UserCredentials? Observer { get; init; }

    /// <summary>How long the cluster may take to have a leader, and a node to come back.</summary>
    public TimeSpan ReadyTimeout { get; init; } = TimeSpan.FromSeconds(60);
}
