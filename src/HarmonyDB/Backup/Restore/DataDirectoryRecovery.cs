using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Makes a new cluster from the data directory of one member, after a majority was lost permanently: etcd's
/// <c>--force-new-cluster</c>.
/// </summary>
/// <remarks>Thread-safe. No node may run on the directory; it is locked meanwhile.</remarks>
public static class DataDirectoryRecovery
{
    /// <summary>Reports a member's progress, so that the best of several survivors can be chosen.</summary>
    /// <param name="dataDirectory">
    /// The member's data directory. Only a torn tail of its log is truncated, as at a start.
    /// </param>
    /// <exception cref="DataFolderException">It is no member's, or too much of it is corrupt.</exception>
    /// <exception cref="FileLockedException">A node runs on it.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static SurvivingMember Inspect(string dataDirectory)
    {
        using var survivor = SurvivorFiles.Open(new SystemDisk(), dataDirectory);
        return survivor.Describe();
    }

    /// <summary>
    /// Applies the member's whole log, committed or not, and makes the directory that of the only member of a cluster
    /// with a new id, in place. The result is durable on return.
    /// </summary>
    /// <param name="dataDirectory">The member's data directory.</param>
    /// <param name="options">What is to change. Null keeps name and addresses.</param>
    /// <param name="cancellationToken">Ends it between two steps.</param>
    /// <returns>The new member.</returns>
    /// <remarks>
    /// Everything is checked before the first change. After a later failure or a crash nothing is lost: no node starts
    /// on the directory, and calling this again finishes the work.
    /// </remarks>
    /// <exception cref="ArgumentException">
    /// An option cannot be used, or the directory does not know its own address.
    /// </exception>
    /// <exception cref="DataFolderException">It is no member's, or too much of it is corrupt.</exception>
    /// <exception cref="FileLockedException">A node runs on it.</exception>
    /// <exception cref="IOException">It cannot be read or written, or the disk is full.</exception>
    public static RecoveredMember Recover(
        string dataDirectory, NewClusterOptions? options = null, CancellationToken cancellationToken = default) =>
        Recover(new SystemDisk(), dataDirectory, options ?? new(), cancellationToken);

    /// <summary>
    /// Makes the only member of a new cluster from what is readable in a damaged data directory and its quarantine,
    /// and lists what may be lost or old. It is the last resort, without a sound member or a backup.
    /// </summary>
    /// <param name="dataDirectory">The damaged directory. It is only read.</param>
    /// <param name="targetDirectory">The new member's directory, which must be empty or not exist.</param>
    /// <param name="options">
    /// As in a recovery; <see cref="NewClusterOptions.SkipHashCheck"/> is implied. If keys or their history are
    /// affected, the revision rises and the history is compacted in any case.
    /// </param>
    /// <param name="allowAuthOff">Whether to turn authentication off, and not fail, if the user root is lost.</param>
    /// <param name="cancellationToken">Ends it, like a failure.</param>
    /// <returns>The new member, which is durable, and the losses.</returns>
    /// <remarks>
    /// A failure leaves nothing behind. What a crash leaves is rejected by every start, and replaced by the next call.
    /// </remarks>
    /// <exception cref="ArgumentException">
    /// An option cannot be used, or is needed because the member's name, its address or the user root is lost.
    /// </exception>
    /// <exception cref="DataFolderException">
    /// The directory has no data, or that of a newer release; or the target is not empty.
    /// </exception>
    /// <exception cref="FileLockedException">A node runs on it.</exception>
    /// <exception cref="IOException">A file cannot be read at all or written, or the disk is full.</exception>
    public static SalvagedMember Salvage(
        string dataDirectory,
        string targetDirectory,
        NewClusterOptions? options = null,
        bool allowAuthOff = false,
        CancellationToken cancellationToken = default)
    {
        (string source, string directory) = (Path.GetFullPath(dataDirectory), Path.GetFullPath(targetDirectory));
        options ??= new();
        if (options.InitialCluster is not null)
        {
            throw new ArgumentException("A salvage makes a cluster of one member; it takes no initial cluster.");
        }

        using var files = new SalvageFiles(source, cancellationToken);
        using var target = new RestoreTarget(new SystemDisk(), directory);
        (StoredIdentity Identity, SalvagedMember Member) result;
        try
        {
            using var salvage = new DirectorySalvage(files, directory, options, cancellationToken);
            result = salvage.Run(allowAuthOff);
        }
        catch (KeyspaceCorruptException e)
        {
            throw new DataFolderException($"'{source}' cannot be salvaged by this release: {e.Message}", e);
        }

        cancellationToken.ThrowIfCancellationRequested();
        target.Finish(result.Identity);
        return result.Member;
    }

    /// <summary>As <see cref="Inspect"/>, for the files that a salvage would use.</summary>
    internal static SurvivingMember InspectDamaged(string dataDirectory, CancellationToken cancellationToken)
    {
        using var files = new SalvageFiles(Path.GetFullPath(dataDirectory), cancellationToken);
        return files.Describe(stored: null);
    }

    internal static RecoveredMember Recover(
        Disk disk, string dataDirectory, NewClusterOptions options, CancellationToken cancellationToken)
    {
        if (options.InitialCluster is not null)
        {
            throw new ArgumentException("A recovery makes a cluster of one member; it takes no initial cluster.");
        }

        using var files = SurvivorFiles.Open(disk, dataDirectory, options.SkipHashCheck);
        SurvivingMember before = files.Describe();
        options = options with
        {
            Name = options.Name ?? before.Name,
            RaftAddress = options.RaftAddress ?? before.RaftAddress ?? throw new ArgumentException(
                $"No configuration in '{files.Directory}' has this member's address. Give its raft address."),
            ClientUrls = options.ClientUrls ?? before.ClientUrls,
        };
        var cluster = NewCluster.OfOne(NewClusterChecks.Check(options), files.Identity.BirthId);
        files.Check(done => options.Progress?.Invoke(done / 2), cancellationToken);

        // From here on the store may hold entries that the old cluster never committed, so the old member must not
        // start.
        SpaceReserve.GiveUp(disk, files.Directory);
        disk.Open(UnfinishedMarks.RecoverPath(files.Directory), DiskFileMode.OpenOrCreate).Dispose();
        disk.FlushDirectory(files.Directory);

        Store store = files.ApplyLog(done => options.Progress?.Invoke((1 + done) / 2), cancellationToken);
        if (options.SkipHashCheck)
        {
            ContentCheck.Accept(store, cancellationToken);
            Quarantine.UnmarkStore(disk, files.Directory);
        }

        // No higher than necessary: a rollback stays possible, and the leader raises it if its settings say so.
        int version = Math.Max(new KeyspaceStateMachine(store).ClusterVersion, ClusterVersion.Oldest);
        cluster.Found(store, files.Log, version);
        IdentityFile.Write(disk, files.Directory, cluster.Identity);
        RefusalMark.Clear(disk, files.Directory);
        disk.Delete(UnfinishedMarks.RecoverPath(files.Directory));
        disk.FlushDirectory(files.Directory);

        SnapshotContent content = SnapshotFile.Describe(store, store.Statistics.FileBytes);
        return new RecoveredMember(
            cluster.Identity.ClusterId, cluster.Identity.MemberId, options.Name, options.RaftAddress, content, before);
    }
}

/// <summary>
/// A member's state as its data directory records it. Of several survivors, the one with the highest
/// <see cref="LastTerm"/>, and among those with the highest <see cref="LastIndex"/>, has the most.
/// </summary>
/// <param name="ClusterId">Its cluster.</param>
/// <param name="MemberId">Its id there.</param>
/// <param name="Name">Its name.</param>
/// <param name="RaftAddress">Its address; null if no configuration in the directory names the member.</param>
/// <param name="ClientUrls">Where clients reached it.</param>
/// <param name="LastTerm">The term of the last entry of its log.</param>
/// <param name="LastIndex">The index of that entry.</param>
/// <param name="CommitIndex">The last entry that it has recorded as committed. Later ones may be committed too.</param>
public sealed record SurvivingMember(
    ulong ClusterId,
    ulong MemberId,
    string Name,
    string? RaftAddress,
    IReadOnlyList<string> ClientUrls,
    ulong LastTerm,
    ulong LastIndex,
    ulong CommitIndex);

/// <summary>The only member of a cluster that was made from a data directory.</summary>
/// <param name="ClusterId">The new cluster.</param>
/// <param name="MemberId">The member's id in it.</param>
/// <param name="Name">The name to start it with.</param>
/// <param name="RaftAddress">The address to start it with.</param>
/// <param name="Content">What it starts with; the length is that of its store file.</param>
/// <param name="Before">What it was before.</param>
public sealed record RecoveredMember(
    ulong ClusterId, ulong MemberId, string Name, string RaftAddress, SnapshotContent Content, SurvivingMember Before);
