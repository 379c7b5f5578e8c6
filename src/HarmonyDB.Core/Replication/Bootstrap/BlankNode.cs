using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Runs a replica while its data directory is uninitialized. It creates a cluster or adopts a peer's configuration, and
/// then makes the first append and the identity file durable, in that order. Pure.
/// </summary>
/// <param name="emit">Receives the effects.</param>
/// <param name="identity">This node's identity, which is blank.</param>
/// <param name="options">The replica's options.</param>
/// <param name="membership">Decides who founds a cluster.</param>
/// <param name="random">Gives a new cluster its id.</param>
/// <param name="rejoin">Limits the wait if this directory replaces a corrupt member; otherwise null.</param>
internal sealed class BlankNode(
    Action<ReplicaEffect> emit,
    NodeIdentity identity,
    ReplicaOptions options,
    IMembershipMode membership,
    IRandomSource random,
    RejoinWait? rejoin)
{
    /// <summary>The response whose configuration this node is joining; null while it waits for one.</summary>
    public HelloResponse? Adopted { get; private set; }

    /// <inheritdoc cref="ReplicaView.AwaitsArchive"/>
    public bool AwaitsArchive => options.HasArchive && FindFounders() is not null;

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    public TimeSpan NextDeadline => rejoin?.NextDeadline ?? TimeSpan.MaxValue;

    /// <summary>Does what is due.</summary>
    public void Tick(TimeSpan now)
    {
        TryCreateCluster(now);
        if (Adopted is null && rejoin?.Tick(now) is { } reason)
        {
            emit(new StopEffect(reason));
        }
    }

    /// <summary>Handles a new view of Akka.Cluster, after the membership mode has processed it.</summary>
    public void See(ClusterView view, TimeSpan now)
    {
        rejoin?.Found([.. view.Nodes.Select(node => node.Name)]);
        TryCreateCluster(now);
    }

    /// <summary>Handles a Hello message, after the membership mode has processed it.</summary>
    public void Heard(Hello hello, TimeSpan now)
    {
        rejoin?.Heard(hello.Sender);
        TryCreateCluster(now);
    }

    /// <summary>Handles the response to a Hello message, after the membership mode has processed it.</summary>
    public void Heard(HelloResponse response) => rejoin?.Heard(response);

    /// <summary>
    /// Adopts the response's configuration if the verdict says so, and otherwise tries to create a cluster. Not called
    /// if the verdict stops the node.
    /// </summary>
    public void Follow(BootstrapVerdict verdict, HelloResponse response, TimeSpan now)
    {
        if (verdict.Adopts && Adopted is null)
        {
            Adopt(response);
        }
        else
        {
            TryCreateCluster(now);
        }
    }

    /// <summary>The archive has nothing to restore, so a cluster may be created.</summary>
    public void FoundArchiveEmpty(TimeSpan now) => TryCreateCluster(now, isArchiveEmpty: true);

    /// <summary>The log now holds this directory's membership, so the identity file may record it.</summary>
    public void Appended(ulong number)
    {
        if (Adopted?.Configuration is not { } configuration || number != InitialMembership.AppendNumber)
        {
            throw new InvalidOperationException($"Append {number} was reported, but only the bootstrap entry is "
                + "appended before there is a cluster.");
        }

        ClusterMember self = configuration.Find(identity.BirthId)!;
        emit(new SaveIdentityEffect(
            identity with { ClusterId = configuration.ClusterId, MemberId = self.Id.Value, Replaces = default }));
    }

    /// <summary>
    /// Logs that this node is now the given member. After a bootstrap it also sends the configuration to the other
    /// founders.
    /// </summary>
    public void Announce(NodeIdentity self)
    {
        HelloResponse adopted = Adopted!;
        ClusterConfiguration configuration = adopted.Configuration!;
        emit(new NoticeEffect(
            NoticeKind.Membership,
            false,
            $"Member {self.MemberId:x} of cluster {self.ClusterId:x16} with "
                + $"{configuration.Members.Count} members."));

        // Notify the other members now instead of at their next Hello.
        foreach (ClusterMember member in configuration.Members.Where(
            m => InitialMembership.Founds(adopted) && m.BirthId != self.BirthId))
        {
            emit(new SendEffect(member.RaftAddress, new HelloResponse(self, configuration, "")));
        }
    }

    // A node with corrupt files was a member. Bootstrapping an empty cluster would discard the former cluster's data.
    private NodeIdentity[]? FindFounders() =>
        identity.Replaces == default && Adopted is null ? membership.FindFounders(identity) : null;

    private void TryCreateCluster(TimeSpan now, bool isArchiveEmpty = false)
    {
        if ((options.HasArchive && !isArchiveEmpty) || FindFounders() is not { } founders)
        {
            return;
        }

        ulong clusterId;
        do
        {
            clusterId = random.NextUInt64();
        }
        while (clusterId == 0);

        var created = ClusterConfiguration.Initial(clusterId, founders, options.UnixMilliseconds(now));
        Adopt(new HelloResponse(identity, created, ""));
        emit(new NoticeEffect(NoticeKind.Membership, false, membership.DescribeBootstrap(founders, clusterId)));
    }

    private void Adopt(HelloResponse response)
    {
        ulong offered = response.Configuration!.ClusterId;
        if (options.PinnedClusterId is not 0 and var pinned && pinned != offered)
        {
            emit(new StopEffect($"harmony.cluster.id is {pinned:x16}, but {response.Sender.Name} belongs to cluster "
                + $"{offered:x16}. Check the seed nodes or the member list. After a restore, set the new id."));
            return;
        }

        Lineage lineage = response.Configuration.Lineage;
        if (options.Earlier?.Restored is { } restored && restored != (lineage.RestoredIndex, lineage.RestoredHash))
        {
            emit(new StopEffect($"This node was restored from another snapshot than {response.Sender.Name}. Restore "
                + "all members from the same file. To accept that member's data, empty this node's data directory."));
            return;
        }

        Adopted = response;
        emit(InitialMembership.Append(response));
    }
}
