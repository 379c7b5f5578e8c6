using System.Buffers.Binary;
using System.Security.Cryptography;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>A snapshot of a cluster in a file: what <see cref="Client.IHarmonyDb.SnapshotAsync"/> gives, and etcd's <c>Maintenance/Snapshot</c>.</summary>
/// <remarks>Static and without state; safe for use from any thread. No node has to run.</remarks>
public static class SnapshotFile
{
    // What a cluster that is born has, too: the first election of its one member is in a term after it.
    private const ulong FirstTerm = 1;
    private const int ReadBytes = 1 << 20;

    /// <summary>Reads all of a snapshot, checks it, and says what is in it.</summary>
    /// <param name="path">The file.</param>
    /// <param name="scratchDirectory">An existing directory with space for the store in it, where one is made and deleted again.</param>
    /// <param name="cancellationToken">Ends it between two parts of the file.</param>
    /// <exception cref="InvalidDataException">It is no snapshot, ends early, or is damaged.</exception>
    /// <exception cref="IOException">It cannot be read, or there is no space.</exception>
    public static SnapshotContent Inspect(string path, string scratchDirectory, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(scratchDirectory);
        using FileStream file = OpenChecked(path, cancellationToken);
        var disk = new SystemDisk();
        string storePath = Path.Combine(scratchDirectory, $"snapshot-{Guid.NewGuid():n}.hdb");
        try
        {
            RestoreStore(file, storePath, disk, Guid.NewGuid(), cancellationToken);
            using Store store = Store.Open(storePath, new StoreOptions { Disk = disk, ReadOnly = true, IsLockedByCaller = true });
            return Describe(store, file.Length);
        }
        finally
        {
            disk.Delete(storePath);
            disk.Delete(storePath + ".lock");
        }
    }

    /// <summary>
    /// Makes the data folder of the first member of a new cluster, which begins with what the snapshot holds. Its ids are new, so that no node of the old cluster takes it for one of
    /// its own; it is the only voter, and others join it as they join any cluster.
    /// </summary>
    /// <param name="path">The snapshot.</param>
    /// <param name="dataDirectory">The folder: not there yet, or empty.</param>
    /// <param name="name">The member's name, as <c>harmony.name</c> will be, 1 to 64 bytes.</param>
    /// <param name="raftAddress">Where its peers will reach it, <c>host:port</c>.</param>
    /// <param name="clientUrls">Where clients will reach it, each with <c>http://</c> or <c>https://</c>.</param>
    /// <param name="cancellationToken">Ends it; the folder is then of no use, and refused.</param>
    /// <returns>What was restored, under its new ids.</returns>
    /// <remarks>The identity is written last: a folder that was not finished is refused by every start.</remarks>
    /// <exception cref="ArgumentException">The name or an address cannot be used.</exception>
    /// <exception cref="DataFolderException">There is something in the folder.</exception>
    /// <exception cref="InvalidDataException">The file is no snapshot, ends early, or is damaged. Nothing was made of it.</exception>
    /// <exception cref="IOException">Something cannot be read or written, or there is no space.</exception>
    public static RestoredMember Restore(
        string path, string dataDirectory, string name, string raftAddress, IReadOnlyList<string> clientUrls, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(dataDirectory);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(clientUrls);
        if (System.Text.Encoding.UTF8.GetByteCount(name) > IdentityFile.NameBytesMaximum || !Configuration.SettingsReader.IsPeerAddress(raftAddress))
        {
            throw new ArgumentException($"\"{name}\" at \"{raftAddress}\" cannot be a member: a name has at most {IdentityFile.NameBytesMaximum} bytes, an address is host:port.");
        }

        if (clientUrls.FirstOrDefault(url => !Configuration.SettingsReader.IsClientUrl(url)) is { } wrong)
        {
            throw new ArgumentException($"\"{wrong}\" cannot be a client URL; it must be one such as http://127.0.0.1:2379.");
        }

        var disk = new SystemDisk();
        string directory = Path.GetFullPath(dataDirectory);
        FolderChecks.RefuseFile(disk, directory);
        if (Directory.Exists(directory) && Directory.EnumerateFileSystemEntries(directory).Any())
        {
            throw new DataFolderException($"'{directory}' is not empty. Restore into a folder that is not there yet; what is in this one may be the only copy of something.");
        }

        using FileStream file = OpenChecked(path, cancellationToken);
        var self = new NodeIdentity(name, raftAddress, [.. clientUrls], Guid.NewGuid(), 0, 0);
        ulong clusterId = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
        var configuration = ClusterConfiguration.Initial(clusterId, [self]);
        disk.CreateDirectory(directory);
        using IDisposable folderLock = disk.Lock(Path.Combine(directory, "lock"));
        string unfinished = UnfinishedPath(directory);
        disk.Open(unfinished, DiskFileMode.CreateNew).Dispose();
        disk.FlushDirectory(directory);
        string storePath = NodeFiles.StorePath(directory);
        RestoreStore(file, storePath, disk, self.BirthId, cancellationToken);
        SnapshotContent content = Found(storePath, disk, self.BirthId, configuration, file.Length);
        CreateLog(disk, directory, self.BirthId, content.AppliedIndex);

        // From here on store and log without an identity say as much.
        disk.Delete(unfinished);
        IdentityFile.Write(disk, directory, new FolderIdentity(name, self.BirthId, clusterId, configuration.Members[0].Id.Value));
        return new RestoredMember(clusterId, configuration.Members[0].Id.Value, content);
    }

    /// <summary>The mark of a folder that a snapshot is being restored to: without it, one in which that ended early could look like a new one.</summary>
    internal static string UnfinishedPath(string directory) => Path.Combine(directory, "restore.pending");

    // The old members and what they agreed on end here: from the next entry on this member alone is the cluster.
    private static SnapshotContent Found(string storePath, Disk disk, Guid birthId, ClusterConfiguration configuration, long fileBytes)
    {
        using Store store = Store.Open(storePath, new StoreOptions { Disk = disk, StoreId = birthId });
        var keyspace = new KeyspaceStateMachine(store);
        using (ApplyBatch batch = keyspace.BeginApply())
        {
            batch.ApplyConfiguration(keyspace.AppliedIndex + 1, configuration.ToPayload());
            batch.Commit();
        }

        store.Checkpoint();
        return Describe(store, fileBytes);
    }

    private static void CreateLog(Disk disk, string directory, Guid birthId, ulong appliedIndex)
    {
        using var log = SegmentedLog.Open(disk, NodeFiles.LogPath(directory), new LogOptions
        {
            OwnerId = FolderIdentity.LogOwnerOf(birthId),
            SegmentBytes = 1 << 20,
        });
        log.Reset(appliedIndex, FirstTerm, new LogHardState(FirstTerm, 0, appliedIndex));
        log.Close();
    }

    private static void RestoreStore(Stream file, string storePath, Disk disk, Guid storeId, CancellationToken cancellationToken)
    {
        try
        {
            StoreSnapshot.Restore(file, storePath, disk, storeId, cancellationToken);
        }
        catch (NotSupportedException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    private static SnapshotContent Describe(Store store, long fileBytes)
    {
        using ReadTransaction read = store.BeginRead();
        KeyspaceState state = KeyspaceReader.State(read);
        long keys = read.TryOpenTree(KeyspaceLayout.LatestTree, out TreeReader latest) ? latest.Count : 0;
        return new SnapshotContent(state.Revision, read.Mark, keys, state.Hash.Value, fileBytes);
    }

    // Opened at its beginning, once the hash at its end was found to be that of the rest.
    private static FileStream OpenChecked(string path, CancellationToken cancellationToken)
    {
        var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, ReadBytes, FileOptions.SequentialScan);
        try
        {
            if (file.Length % SnapshotTrailer.BlockBytes != SnapshotTrailer.HashBytes)
            {
                throw new InvalidDataException($"'{path}' is no snapshot, or ends early: its length of {file.Length} bytes is not that of one.");
            }

            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            byte[] buffer = new byte[ReadBytes];
            for (long left = file.Length - SnapshotTrailer.HashBytes; left > 0;)
            {
                cancellationToken.ThrowIfCancellationRequested();
                int count = file.ReadAtLeast(buffer.AsSpan(0, (int)Math.Min(left, buffer.Length)), 1);
                hash.AppendData(buffer, 0, count);
                left -= count;
            }

            file.ReadExactly(buffer.AsSpan(0, SnapshotTrailer.HashBytes));
            if (!hash.GetHashAndReset().AsSpan().SequenceEqual(buffer.AsSpan(0, SnapshotTrailer.HashBytes)))
            {
                throw new InvalidDataException($"'{path}' is damaged: the SHA-256 at its end is not that of what is before it.");
            }

            file.Position = 0;
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }
}

/// <summary>What a snapshot holds.</summary>
/// <param name="Revision">Its revision.</param>
/// <param name="AppliedIndex">The last log entry in it.</param>
/// <param name="Keys">Number of keys.</param>
/// <param name="Hash">Hash of its content, as <see cref="Client.IHarmonyDb.HashAsync"/> gives it at that entry.</param>
/// <param name="FileBytes">Length of the file.</param>
public sealed record SnapshotContent(long Revision, ulong AppliedIndex, long Keys, ulong Hash, long FileBytes);

/// <summary>The first member of a cluster that was made of a snapshot.</summary>
/// <param name="ClusterId">The new cluster.</param>
/// <param name="MemberId">The member.</param>
/// <param name="Content">What it begins with; the applied index is the restored folder's, one more than the snapshot's.</param>
public sealed record RestoredMember(ulong ClusterId, ulong MemberId, SnapshotContent Content);
