namespace HarmonyDB.Testing;

/// <summary>What a <see cref="TestCluster"/> consists of.</summary>
public sealed record TestClusterOptions
{
    /// <summary>How many nodes hold data and vote, 1 to 7. They are named n1, n2 and so on. Default: 3.</summary>
    public int Members { get; init; } = 3;

    /// <summary>How many nodes hold no data, 0 to 32. They are named c1, c2 and so on. Default: 0.</summary>
    public int NodesWithoutData { get; init; }

    /// <summary>
    /// How many nodes use the databases through a connection string, over gRPC, 0 to 32. They are named a1, a2 and so
    /// on. If the members form an Akka.Cluster, these form a second one, with Akka.NET's resolver. Default: 0.
    /// </summary>
    public int ConnectedNodes { get; init; }

    /// <summary>
    /// Whether the nodes also form an Akka.Cluster, in which the members have the role <c>harmony</c>. Its split brain
    /// resolver has Akka.NET's defaults. Default: false, for Akka.Remote alone.
    /// </summary>
    public bool UsesAkkaCluster { get; init; }

    /// <summary>
    /// Whether the members come from Akka.Cluster, as under <c>WithHarmonyDb</c>, instead of a list. Implies
    /// <see cref="UsesAkkaCluster"/>, but with HarmonyDB's split brain resolver, which decides about 5 s after a fault.
    /// <see cref="Members"/> must be odd. Default: false.
    /// </summary>
    public bool MembersFromAkkaCluster { get; init; }

    /// <summary>
    /// How many more nodes hold data, and take over votes, 0 to 8. They are numbered after the voters. Needs
    /// <see cref="MembersFromAkkaCluster"/>. Default: 0.
    /// </summary>
    public int Spares { get; init; }

    /// <summary>
    /// The zones of n1, n2 and so on, repeated if there are more nodes. Each node gets the role <c>zone-NAME</c>. Needs
    /// <see cref="MembersFromAkkaCluster"/>. Default: none.
    /// </summary>
    public IReadOnlyList<string> Zones { get; init; } = [];

    /// <summary>
    /// Whether a leader stays until it is stopped, crashed, cut off or moved, however slow the machine is. Failovers
    /// take as long as without it. Leave it off to test that a load causes no election. Default: false.
    /// </summary>
    public bool StableLeader { get; init; }

    /// <summary>The name of the ActorSystems. Default: <c>harmony</c>.</summary>
    public string SystemName { get; init; } = "harmony";

    /// <summary>Named databases, which every node has beside the unnamed one. Default: none.</summary>
    public IReadOnlyList<string> Databases { get; init; } = [];

    /// <summary>
    /// Named databases that only some nodes hold, each with 1, 3, 5 or 7 of n1, n2, c1, c2 and so on. Those nodes get
    /// its name as a role, and the others use it without data. It need not be in <see cref="Databases"/>.
    /// </summary>
    public IReadOnlyDictionary<string, string[]> DatabaseMembers { get; init; } =
        System.Collections.ObjectModel.ReadOnlyDictionary<string, string[]>.Empty;

    /// <summary>Settings of all nodes, as HOCON. They take precedence over the kit's.</summary>
    public string Hocon { get; init; } = "";

    /// <summary>
    /// Called after each start and restart of a node: the place to start the application's actors. If it throws, the
    /// node is stopped and the start fails.
    /// </summary>
    public Action<TestNode>? NodeStarted { get; init; }

    /// <summary>How long the cluster's methods wait for a condition. Default: 50 s.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(50);

    internal IEnumerable<string> NamedDatabases => Databases.Union(DatabaseMembers.Keys);

    internal bool HasAkkaCluster => UsesAkkaCluster || MembersFromAkkaCluster;
}
