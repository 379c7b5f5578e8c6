using HarmonyDB.DataFolder;

namespace HarmonyDB.Simulation;

/// <summary>
/// What became of the data directory of a node: whose it is, whether it is still the first one, and what an operator
/// means to do with it.
/// </summary>
/// <param name="isAlone">
/// Whether it is the only initial member: with an empty directory and its old settings it would create another cluster.
/// </param>
internal sealed class FolderHistory(bool isAlone)
{
    private bool _wasLost;

    /// <summary>
    /// Whether the node has a directory: the others are machines that wait for an operator to set them up.
    /// </summary>
    public bool IsInUse { get; set; }

    /// <summary>Where its volume comes from.</summary>
    public VolumeKind Kind { get; private set; }

    /// <summary>Whether the node has decided to do without these files, and was allowed to.</summary>
    public bool IsGivenUp { get; set; }

    /// <summary>Whether the node was configured to join a cluster that exists.</summary>
    public bool Joins { get; private set; }

    /// <summary>Whether an operator asked that its member be removed: it may have been, or may yet be.</summary>
    public bool RemovalAsked { get; set; }

    /// <summary>Its birth id, if it was ever opened.</summary>
    public Guid BirthId { get; private set; }

    /// <summary>The cluster of its member, unless it is blank.</summary>
    public ulong ClusterId { get; private set; }

    /// <summary>The member it belongs to; 0 for none.</summary>
    public ulong MemberId { get; private set; }

    /// <summary>The member whose place it asks for, as its files were damaged; 0 for none.</summary>
    public ulong Replaces { get; private set; }

    /// <summary>Whether it belongs to no member.</summary>
    public bool IsBlank => MemberId == 0;

    /// <summary>Whether the cluster may say that it does not want it.</summary>
    /// <remarks>A directory that replaces lost files says so itself, also after a move to another node.</remarks>
    public bool MayBeRefused => RemovalAsked || IsGivenUp || (IsBlank && (_wasLost || Replaces != 0 || Joins));

    /// <summary>The data directory was opened, or now records its member.</summary>
    public void Identified(StoredIdentity identity)
    {
        BirthId = identity.BirthId;
        ClusterId = identity.ClusterId;
        MemberId = identity.MemberId;
        Replaces = identity.Replaces.MemberId;
    }

    /// <summary>It is lost, or quarantined as damaged: the next start makes another one.</summary>
    public void Lost()
    {
        BirthId = default;
        MemberId = 0;
        Replaces = 0;
        RemovalAsked = false;
        IsGivenUp = false;
        Kind = VolumeKind.Original;
        _wasLost = true;
        Joins |= isAlone;
    }

    /// <summary>It is replaced by a copy of an image, or by an empty one.</summary>
    public void Mounted(VolumeImage? image)
    {
        Identified(image?.Identity ?? new StoredIdentity("", default, 0, 0));
        IsInUse = true;
        RemovalAsked = false;
        IsGivenUp = image?.Identity?.IsRemoved ?? false;
        Kind = image?.Kind ?? VolumeKind.Original;
    }

    /// <summary>The node, with an empty directory, is to join the cluster.</summary>
    public void SetUp() => Joins = true;
}
