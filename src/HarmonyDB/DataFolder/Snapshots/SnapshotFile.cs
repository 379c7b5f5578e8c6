using System.Security.Cryptography;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// A snapshot of a cluster in a file: what <see cref="Client.IHarmonyDb.SnapshotAsync"/> gives, and etcd's
/// <c>Maintenance/Snapshot</c>.
/// </summary>
/// <remarks>
/// Snapshots that etcd 3.4 to 3.6 wrote are read too, with their revisions, history, leases, users and roles. Safe for
/// use from any thread. No node has to run.
/// </remarks>
public static class SnapshotFile
{
    private const int ReadBytes = 1 << 20;

    /// <summary>Reads all of a snapshot, checks it, and says what is in it.</summary>
    /// <param name="path">The file.</param>
    /// <param name="scratchDirectory">
    /// An existing directory with space for the store in it, where one is made and deleted again.
    /// </param>
    /// <param name="cancellationToken">Ends it between two parts of the file.</param>
    /// <exception cref="InvalidDataException">The file is not a snapshot, or is truncated or corrupt.</exception>
    /// <exception cref="IOException">It cannot be read, or there is no space.</exception>
    public static SnapshotContent Inspect(
        string path, string scratchDirectory, CancellationToken cancellationToken = default) =>
        Inspect(path, scratchDirectory, skipHashCheck: false, progress: null, cancellationToken);

    /// <inheritdoc cref="Inspect(string, string, CancellationToken)"/>
    /// <param name="path">The file.</param>
    /// <param name="scratchDirectory">An existing directory with space for a store, which is deleted again.</param>
    /// <param name="skipHashCheck">As <see cref="NewClusterOptions.SkipHashCheck"/>.</param>
    /// <param name="progress">As <see cref="NewClusterOptions.Progress"/>.</param>
    /// <param name="cancellationToken">Ends it between two parts of the file.</param>
    public static SnapshotContent Inspect(
        string path, string scratchDirectory, bool skipHashCheck, Action<double>? progress,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(scratchDirectory);
        using FileStream file = Open(path);
        var disk = new SystemDisk();

        // Only its owner can enter it: the scratch directory may be shared.
        string own = Path.Combine(scratchDirectory, $"snapshot-{Guid.NewGuid():n}");
        string storePath = Path.Combine(own, "store.hdb");
        disk.CreateDirectory(own);
        try
        {
            EtcdSnapshotDetails? etcd =
                RestoreStore(file, storePath, disk, Guid.NewGuid(), skipHashCheck, progress, cancellationToken);
            using Store store = Store.Open(
                storePath, new StoreOptions { Disk = disk, ReadOnly = true, IsLockedByCaller = true });
            return Describe(store, file.Length) with { Etcd = etcd };
        }
        finally
        {
            Directory.Delete(own, recursive: true);
        }
    }

    /// <summary>
    /// Creates the data directory of a new cluster's first member from a snapshot. The cluster and member ids are new,
    /// so the old cluster's nodes do not accept it. It is the only voter, and others join it as usual.
    /// </summary>
    /// <param name="path">The snapshot.</param>
    /// <param name="dataDirectory">The directory, which must be empty or not exist.</param>
    /// <param name="name">The member's name, as <c>harmony.name</c> will be, 1 to 64 bytes.</param>
    /// <param name="raftAddress">Where its peers will reach it, <c>host:port</c>.</param>
    /// <param name="clientUrls">Where clients will reach it, each with <c>http://</c> or <c>https://</c>.</param>
    /// <param name="cancellationToken">Ends it, like a failure.</param>
    /// <returns>What was restored, under its new ids.</returns>
    /// <remarks>
    /// A failure leaves nothing behind. What a crash leaves is rejected by every start, and replaced by the next
    /// restore.
    /// </remarks>
    /// <exception cref="ArgumentException">The name or an address cannot be used.</exception>
    /// <exception cref="DataFolderException">The directory is not empty.</exception>
    /// <exception cref="InvalidDataException">
    /// The file is not a snapshot, or is truncated or corrupt. Nothing was created.
    /// </exception>
    /// <exception cref="IOException">Something cannot be read or written, or there is no space.</exception>
    public static RestoredMember Restore(
        string path, string dataDirectory, string name, string raftAddress, IReadOnlyList<string> clientUrls,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(clientUrls);
        var options = new NewClusterOptions { Name = name, RaftAddress = raftAddress, ClientUrls = clientUrls };
        return Restore(path, dataDirectory, options, cancellationToken);
    }

    /// <summary>
    /// Creates the data directory of a member of a new cluster from a snapshot: of its only voter, or of one of those
    /// in <see cref="NewClusterOptions.InitialCluster"/>.
    /// </summary>
    /// <summary>
    /// Restores a snapshot for an application that embeds the database: a single local node, or one whose members come
    /// from Akka.Cluster. The directory then starts at any address, and the other nodes join it.
    /// </summary>
    /// <inheritdoc cref="Restore(string, string, string, string, IReadOnlyList{string}, CancellationToken)"/>
    /// <param name="path">The snapshot.</param>
    /// <param name="dataDirectory">The directory, which must be empty or not exist.</param>
    /// <param name="cancellationToken">Ends it, like a failure.</param>
    public static RestoredMember Restore(
        string path, string dataDirectory, CancellationToken cancellationToken = default) =>
        Restore(path, dataDirectory, "local", "localhost:4053", [], cancellationToken);

    /// <inheritdoc cref="Restore(string, string, string, string, IReadOnlyList{string}, CancellationToken)"/>
    /// <param name="path">The snapshot.</param>
    /// <param name="dataDirectory">The directory, which must be empty or not exist.</param>
    /// <param name="options">The member, with its name and address, and the revision to start at.</param>
    /// <param name="cancellationToken">Ends it, like a failure.</param>
    public static RestoredMember Restore(
        string path, string dataDirectory, NewClusterOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(dataDirectory);
        ArgumentNullException.ThrowIfNull(options);
        options = NewClusterChecks.Check(options);
        var disk = new SystemDisk();
        string directory = Path.GetFullPath(dataDirectory);
        using var target = new RestoreTarget(disk, directory);

        using FileStream file = Open(path);
        NewCluster cluster = options.InitialCluster is { Count: > 1 }
            ? NewCluster.OfSeveral(options, HashOf(file, options.SkipHashCheck))
            : NewCluster.OfOne(options, Guid.NewGuid());
        FolderIdentity identity = cluster.Identity;
        string storePath = NodeFiles.StorePath(directory);
        EtcdSnapshotDetails? etcd = RestoreStore(
            file, storePath, disk, identity.BirthId, options.SkipHashCheck, options.Progress, cancellationToken);

        SnapshotContent content;
        using (Store store = Store.Open(storePath, new StoreOptions { Disk = disk }))
        using (SegmentedLog log = NewCluster.OpenLog(disk, directory, identity.BirthId))
        {
            // Reading it first rejects a keyspace of an unknown format.
            Describe(store, file.Length);
            cluster.Found(store, log, ClusterVersion.Newest);
            content = Describe(store, file.Length) with { Etcd = etcd };
        }

        target.Finish(identity);
        return new RestoredMember(identity.ClusterId, identity.MemberId, content);
    }

    /// <summary>Where the mark of an unfinished restore is.</summary>
    internal static string UnfinishedPath(string directory) => Path.Combine(directory, RestoreTarget.MarkName);

    // A small buffer: etcd's pages are not read in the order of the file.
    private static FileStream Open(string path) => new(path, FileMode.Open, FileAccess.Read, FileShare.Read);

    // The hash at the end of the file is enough if the restore verifies it. Leaves the file at its beginning.
    private static byte[] HashOf(FileStream file, bool skipHashCheck)
    {
        byte[] hash = new byte[SnapshotTrailer.HashBytes];
        if (skipHashCheck || file.Length < hash.Length)
        {
            SHA256.HashData(file, hash);
        }
        else
        {
            file.Seek(-hash.Length, SeekOrigin.End);
            file.ReadExactly(hash);
        }

        file.Position = 0;
        return hash;
    }

    // Returns null unless etcd wrote the file.
    private static EtcdSnapshotDetails? RestoreStore(
        FileStream file,
        string storePath,
        Disk disk,
        Guid storeId,
        bool skipHashCheck,
        Action<double>? progress,
        CancellationToken cancellationToken)
    {
        if (BoltFile.HasMagic(file))
        {
            // Converting takes about four times as long as hashing.
            if (!skipHashCheck)
            {
                CheckHash(file, isEtcd: true, done => progress?.Invoke(done / 5), cancellationToken);
            }

            try
            {
                return EtcdSnapshot.Import(
                    file, storePath, disk, storeId, done => progress?.Invoke((1 + (4 * done)) / 5), cancellationToken);
            }
            catch (InvalidDataException e)
            {
                throw new InvalidDataException($"The etcd snapshot '{file.Name}' cannot be used: {e.Message}.", e);
            }
        }

        CheckHash(file, isEtcd: false, done => progress?.Invoke(done / 2), cancellationToken);
        try
        {
            var pages = new Reports(_ => progress?.Invoke((1 + ((double)file.Position / file.Length)) / 2));
            StoreBackup.Restore(file, storePath, disk, storeId, pages, cancellationToken);
            return null;
        }
        catch (NotSupportedException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    /// <exception cref="InvalidDataException">The store holds no keyspace that this version reads.</exception>
    internal static SnapshotContent Describe(Store store, long fileBytes)
    {
        using ReadTransaction read = store.BeginRead();
        KeyspaceState state;
        try
        {
            state = KeyspaceReader.State(read);
        }
        catch (KeyspaceCorruptException e)
        {
            throw new InvalidDataException(e.Message, e);
        }

        long keys = read.TryOpenTree(KeyspaceLayout.LatestTree, out TreeReader latest) ? latest.Count : 0;
        var streams = StreamTotals.Of(read);
        return new SnapshotContent(state.Revision, read.Mark, keys, state.Hash.Value, fileBytes)
        {
            Streams = streams.Streams,
            Events = streams.Events,
            StreamSnapshots = streams.Snapshots,
        };
    }

    // Leaves the file at its beginning.
    private static void CheckHash(
        FileStream file, bool isEtcd, Action<double> progress, CancellationToken cancellationToken)
    {
        if (file.Length % SnapshotTrailer.BlockBytes != SnapshotTrailer.HashBytes)
        {
            throw new InvalidDataException(isEtcd
                ? $"'{file.Name}' is an etcd database without a SHA-256 at its end: a snapshot that ends early, or "
                    + "member/snap/db of a data directory. That one needs --skip-hash-check, and may lack the newest "
                    + "writes."
                : $"'{file.Name}' is not a snapshot, or ends early: {file.Length} bytes is not a valid length.");
        }

        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[ReadBytes];
        for (long left = file.Length - SnapshotTrailer.HashBytes; left > 0;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            int count = file.ReadAtLeast(buffer.AsSpan(0, (int)Math.Min(left, buffer.Length)), 1);
            hash.AppendData(buffer, 0, count);
            left -= count;
            progress((double)file.Position / file.Length);
        }

        file.ReadExactly(buffer.AsSpan(0, SnapshotTrailer.HashBytes));
        if (!hash.GetHashAndReset().AsSpan().SequenceEqual(buffer.AsSpan(0, SnapshotTrailer.HashBytes)))
        {
            throw new InvalidDataException($"'{file.Name}' is corrupt: its SHA-256 does not match its content.");
        }

        file.Position = 0;
    }

    // Unlike Progress<T>, it reports on the calling thread.
    private sealed class Reports(Action<long> report) : IProgress<long>
    {
        public void Report(long value) => report(value);
    }
}

/// <summary>What a snapshot holds.</summary>
/// <param name="Revision">Its revision.</param>
/// <param name="AppliedIndex">The last log entry in it.</param>
/// <param name="Keys">Number of keys.</param>
/// <param name="Hash">Hash of its content, as <see cref="Client.IHarmonyDb.HashAsync"/> gives it at that entry.</param>
/// <param name="FileBytes">Length of the file.</param>
public sealed record SnapshotContent(long Revision, ulong AppliedIndex, long Keys, ulong Hash, long FileBytes)
{
    /// <summary>
    /// Set if etcd wrote the snapshot. <see cref="Hash"/> is then HarmonyDB's hash of the converted content, which
    /// differs from etcdutl's, and <see cref="AppliedIndex"/> is not etcd's.
    /// </summary>
    public EtcdSnapshotDetails? Etcd { get; init; }

    /// <summary>The number of event streams, or persistence ids, in all journals.</summary>
    public long Streams { get; init; }

    /// <summary>The number of their events. Deleted ones count until their space is free.</summary>
    public long Events { get; init; }

    /// <summary>The number of their snapshots.</summary>
    public long StreamSnapshots { get; init; }
}

/// <summary>A first member of a cluster that was made of a snapshot.</summary>
/// <param name="ClusterId">The new cluster.</param>
/// <param name="MemberId">The member.</param>
/// <param name="Content">
/// What it begins with; the applied index is the restored directory's, one more than the snapshot's.
/// </param>
public sealed record RestoredMember(ulong ClusterId, ulong MemberId, SnapshotContent Content);
