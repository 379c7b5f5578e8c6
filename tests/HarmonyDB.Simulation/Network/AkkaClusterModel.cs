namespace HarmonyDB.Simulation;

/// <summary>
/// The processes that have the same seed nodes. There is no shared view: each <see cref="AkkaMember"/> has its own.
/// </summary>
internal sealed class AkkaClusterModel(ClusterSimulation simulation)
{
    private readonly List<AkkaMember> _members = [];

    /// <summary>As <c>akka.cluster.min-nr-of-members</c>.</summary>
    public int MinMembers { get; set; } = 1;

    /// <summary>The address of the seed node, if there is only one.</summary>
    public string? OnlySeed { get; init; }

    /// <summary>How many processes have joined so far.</summary>
    public int JoinCount { get; private set; }

    /// <summary>
    /// Finds a member that admits a process. If none runs, that is the process itself, which forms a new Akka.Cluster.
    /// </summary>
    /// <returns>Null if it reaches none of them.</returns>
    public AkkaMember? Join(AkkaMember joining)
    {
        _members.RemoveAll(member => !member.IsRunning);

        // Enough empty nodes in an Akka.Cluster of their own rightly bootstrap, which the random faults must not cause.
        bool mayFound = !(simulation.IsSupervised && simulation.IsBootstrapped && joining.Node.Folder.IsBlank);
        AkkaMember? contact = _members.Count == 0 && mayFound
            ? joining
            : _members.Find(member => !member.IsLeaving && simulation.AreConnected(member.Node, joining.Node));
        if (contact is not null)
        {
            _members.Add(joining);
            JoinCount++;
        }

        return contact;
    }
}
