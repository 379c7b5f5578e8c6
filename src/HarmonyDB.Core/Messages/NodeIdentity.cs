namespace HarmonyDB.Messages;

/// <summary>A node's identity: its configured name and addresses, and the ids in its data directory.</summary>
/// <param name="Name">Configured name.</param>
/// <param name="RaftAddress"><c>host:port</c> of its remoting.</param>
/// <param name="ClientUrls">Where clients reach it.</param>
/// <param name="BirthId">The random id of its data directory. A different directory is a different node.</param>
/// <param name="ClusterId">Its cluster; 0 while the directory is uninitialized.</param>
/// <param name="MemberId">Its member id; 0 while the directory is uninitialized.</param>
internal sealed record NodeIdentity(
    string Name, string RaftAddress, IReadOnlyList<string> ClientUrls, Guid BirthId, ulong ClusterId, ulong MemberId)
{
    /// <summary>
    /// The member that this node was until its files were corrupted, and that the uninitialized directory asks to
    /// replace. Zeros if there is none.
    /// </summary>
    public (ulong ClusterId, ulong MemberId) Replaces { get; init; }

    /// <summary>The newest cluster version that the node supports.</summary>
    public int SupportedVersion { get; init; } = ClusterVersion.Newest;

    /// <summary>Whether the node keeps the cluster version from rising by itself (<c>auto-upgrade = off</c>).</summary>
    public bool HoldsVersion { get; init; }

    /// <summary>Whether the directory belongs to no cluster yet.</summary>
    public bool IsBlank => ClusterId == 0;
}
