using System.Security.Cryptography;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// A snapshot of a cluster in a file: what <see cref="IHarmonyDb.SnapshotAsync"/> gives, and etcd's
/// <c>Maintenance/Snapshot</c>.
/// </summary>
/// <remarks>
/// Snapshots that etcd 3.4 to 3.6 wrote are read too, with their revisions, history, leases, users and roles.
/// HarmonyDB's own may be compressed with gzip, whatever their name. Safe for use from any thread.
/// </remarks>
public static class SnapshotFile
{
    private const int ReadBytes = 1 << 20;

    /// <summary>
    /// Saves a snapshot of a running database. The file appears when it is complete, flushed and verified, and only its
    /// owner can read it.
    /// </summary>
    /// <param name="database">The database, on a node with or without data, or over the network.</param>
    /// <param name="path">A new file. It is compressed with gzip if its name ends in <c>.gz</c>.</param>
    /// <param name="cancellationToken">Cancels the save; no file is left.</param>
    /// <exception cref="IOException">The file exists or cannot be written, or there is no space.</exception>
    /// <exception cref="InvalidDataException">What was written is not a valid snapshot.</exception>
    /// <exception cref="HarmonyException"><see cref="IHarmonyDb.SnapshotAsync"/> has failed.</exception>
    public static Task<SnapshotContent> SaveAsync(
        IHarmonyDb database, string path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        string file = Path.GetFullPath(path);
        string scratch = Path.Combine(Path.GetDirectoryName(file) ?? file, $".snapshot-{Guid.NewGuid():n}");
        return Path.Exists(file)
            ? Task.FromException<SnapshotContent>(
                new IOException($"'{file}' exists already. Save to another name, or remove it first."))
            : SnapshotWriter.SaveAsync(database.SnapshotAsync(cancellationToken), file, scratch, cancellationToken);
    }

    /// <summary>Reads all of a snapshot, verifies it as a restore would, and describes its content.</summary>
    /// <param name="path">The file.</param>
    /// <param name="scratchDirectory">
    /// An existing directory. It is used only for a snapshot of etcd, which is converted there and deleted again.
    /// </param>
    /// <param name="cancellationToken">Cancels it between two chunks of the file.</param>
    /// <exception cref="InvalidDataException">The file is not a snapshot, or is truncated or corrupt.</exception>
    /// <exception cref="IOException">It cannot be read, or there is no space.</exception>
    public static SnapshotContent Inspect(
        string path, string scratchDirectory, CancellationToken cancellationToken = default) =>
        Inspect(path, scratchDirectory, skipHashCheck: false, progress: null, cancellationToken);

    /// <inheritdoc cref="Inspect(string, string, CancellationToken)" path="/*[not(self::param)]"/>
    /// <param name="path">The file.</param>
    /// <param name="scratchDirectory">An existing directory, used only for a snapshot of etcd.</param>
    /// <param name="skipHashCheck">As <see cref="NewClusterOptions.SkipHashCheck"/>.</param>
    /// <param name="progress">As <see cref="NewClusterOptions.Progress"/>.</param>
    /// <param name="cancellationToken">Cancels it between two chunks of the file.</param>
    public static SnapshotContent Inspect(
        string path, string scratchDirectory, bool skipHashCheck, Action<double>? progress,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(scratchDirectory);
        using FileStream file = Open(path);
        if (!BoltFile.HasMagic(file))
        {
            BackupContent backup = Read(
                file, (source, pages) => BackupContent.Verify(source, pages, cancellationToken), progress,
                cancellationToken);
            return Describe(backup, file, cancellationToken);
        }

        // Only its owner can enter it: the scratch directory may be shared.
        var disk = new SystemDisk();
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
    /// Restores a snapshot for an application that embeds the database: a single local node, or one whose members come
    /// from Akka.Cluster. The directory then starts at any address, and the other nodes join it.
    /// </summary>
    /// <inheritdoc cref="Restore(string, string, string, string, IReadOnlyList{string}, CancellationToken)"
    ///     path="/*[not(self::summary or self::param)]"/>
    /// <param name="path">The snapshot.</param>
    /// <param name="dataDirectory">The directory, which must be empty or not exist.</param>
    /// <param name="cancellationToken">Ends it, like a failure.</param>
    public static RestoredMember Restore(
        string path, string dataDirectory, CancellationToken cancellationToken = default) =>
        Restore(
            path,
            dataDirectory,
            new NewClusterOptions { Name = "local", RaftAddress = "localhost:4053", AdvanceRevision = true },
            cancellationToken);

    /// <summary>
    /// Creates the data directory of a member of a new cluster from a snapshot: of its only voter, or of one of those
    /// in <see cref="NewClusterOptions.InitialCluster"/>.
    /// </summary>
    /// <inheritdoc cref="Restore(string, string, string, string, IReadOnlyList{string}, CancellationToken)"
    ///     path="/*[not(self::summary or self::param)]"/>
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
        KeyValuePair<string, string>[] members =
            [.. options.InitialCluster?.OrderBy(member => member.Key, StringComparer.Ordinal).ToArray() ?? []];
        string first = members is [var listed, ..] ? listed.Key : options.Name!;
        string[] others = [.. members.Where(member => member.Key != options.Name).Select(member => member.Value)];
        var cluster = NewCluster.OfOne(options with { Joiners = others }, Guid.NewGuid());
        StoredIdentity identity = cluster.Identity;
        string storePath = NodeFiles.StorePath(directory);
        EtcdSnapshotDetails? etcd = RestoreStore(
            file, storePath, disk, identity.BirthId, options.SkipHashCheck, options.Progress, cancellationToken);

        SnapshotContent content;
        Lineage lineage;
        using (Store store = Store.Open(storePath, new StoreOptions { Disk = disk }))
        using (SegmentedLog log = NewCluster.OpenLog(disk, directory, identity.BirthId))
        {
            // Reading it first rejects a keyspace of an unknown format.
            Describe(store, file.Length);
            if (etcd is null && options.SkipHashCheck)
            {
                ContentCheck.Accept(store, cancellationToken);
            }
            else if (etcd is null && ContentCheck.FindMismatch(store, cancellationToken) is { } mismatch)
            {
                throw new InvalidDataException($"'{file.Name}' was saved from a damaged store. {mismatch} Restore an "
                    + $"older snapshot, or one of another member. {ContentCheck.Override}");
            }

            lineage = NewCluster.LineageAfter(new KeyspaceStateMachine(store));
            if (first == options.Name)
            {
                cluster.Found(store, log, ClusterVersion.Newest, isOfEtcd: etcd is not null);
            }

            content = Describe(store, file.Length) with { Etcd = etcd };
        }

        cancellationToken.ThrowIfCancellationRequested();
        if (first != options.Name)
        {
            // Separate restores cannot agree on a new id and revision, so only one member may found the cluster.
            target.FinishWithoutData(new AwaitedRestore(first, lineage.RestoredIndex, lineage.RestoredHash));
            return new RestoredMember(0, 0, content);
        }

        if (others.Length > 0)
        {
            new MajorityMark(disk, directory, identity.ClusterId).Set();
        }

        target.Finish(identity);
        return new RestoredMember(identity.ClusterId, identity.MemberId, content);
    }

    /// <summary>Verifies a snapshot, unpacks it into a new store file, and opens that for reading.</summary>
    internal static Store OpenCopy(
        string path, string storePath, Action<double> progress, CancellationToken cancellationToken)
    {
        using FileStream file = Open(path);
        RestoreStore(
            file, storePath, new SystemDisk(), Guid.NewGuid(), skipHashCheck: false, progress, cancellationToken);
        Store store = Store.Open(storePath, new StoreOptions { ReadOnly = true, IsLockedByCaller = true });
        try
        {
            // Rejects a keyspace of an unknown format.
            Describe(store, file.Length);
            return store;
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    // A small buffer: etcd's pages are not read in the order of the file.
    private static FileStream Open(string path) => new(path, FileMode.Open, FileAccess.Read, FileShare.Read);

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
                CheckEtcdHash(file, done => progress?.Invoke(done / 5), cancellationToken);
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

        Read(
            file, (source, pages) => StoreBackup.Restore(source, storePath, disk, storeId, pages, cancellationToken),
            progress, cancellationToken);
        return null;
    }

    // One pass over a snapshot of HarmonyDB: the backup in it, and then its hash.
    private static T Read<T>(
        FileStream file, Func<Stream, IProgress<long>, T> readBackup, Action<double>? progress,
        CancellationToken cancellationToken)
    {
        using var reader = new SnapshotReader(file, cancellationToken);
        try
        {
            T result = readBackup(reader, new Reports(_ => progress?.Invoke((double)file.Position / file.Length)));
            reader.VerifyTrailer();
            progress?.Invoke(1);
            return result;
        }
        catch (InvalidDataException e)
        {
            bool mayBeEtcd = reader.ContentOffset is > 0 and < SnapshotTrailer.BlockBytes
                && SnapshotReader.IsCompressed(file);
            throw new InvalidDataException(
                $"'{file.Name}' is corrupt, truncated or not a snapshot. {e.Message}"
                    + (mayBeEtcd ? " A compressed snapshot of etcd must be unpacked first." : ""),
                e);
        }
        catch (NotSupportedException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    // Reads two small trees again, in the order of their names.
    private static SnapshotContent Describe(BackupContent backup, FileStream file, CancellationToken cancellationToken)
    {
        using var reader = new SnapshotReader(file, cancellationToken);
        try
        {
            IReadOnlyList<(byte[] Key, byte[] Value)> journals =
                backup.ReadSmallEntries(StreamLayout.NameOf(StreamTree.Journals), reader.ReadAt);
            byte[]? stored = backup.ReadSmallEntries(KeyspaceLayout.SystemTree, reader.ReadAt)
                .FirstOrDefault(entry => KeyspaceLayout.StateKey.SequenceEqual(entry.Key)).Value;
            ulong applied = backup.Summary.Mark;
            long keys = backup.CountOf(KeyspaceLayout.LatestTree);

            // An application may save the backups of servers that were upgraded before it.
            if (StateRecord.ReadNewer(stored) is { } newer)
            {
                return Describe(newer, applied, keys, default, file.Length) with { IsOfNewerRelease = true };
            }

            StreamTotals streams =
                journals.Aggregate(default(StreamTotals), (totals, journal) => totals.Add(journal.Value));
            KeyspaceState state = stored is null
                ? KeyspaceReader.StateWithoutRecord(applied)
                : StateRecord.Read(stored);
            return Describe(state, applied, keys, streams, file.Length);
        }
        catch (KeyspaceCorruptException e)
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
        return Describe(state, read.Mark, keys, StreamTotals.Of(read), fileBytes);
    }

    private static SnapshotContent Describe(
        KeyspaceState state, ulong applied, long keys, StreamTotals streams, long fileBytes) =>
        new(state.Revision, applied, keys, state.Hash.Value, fileBytes)
        {
            Streams = streams.Streams,
            Events = streams.Events,
            StreamSnapshots = streams.Snapshots,
        };

    // Leaves the file at its beginning.
    private static void CheckEtcdHash(FileStream file, Action<double> progress, CancellationToken cancellationToken)
    {
        if (file.Length % SnapshotTrailer.BlockBytes != SnapshotTrailer.HashBytes)
        {
            throw new InvalidDataException(
                $"'{file.Name}' is an etcd database without a SHA-256 at its end: a snapshot that ends early, or "
                + "member/snap/db of a data directory. That one needs --skip-hash-check, and may lack the newest "
                + "writes.");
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
/// <param name="Hash">Hash of its content, as <see cref="IHarmonyDb.HashAsync"/> gives it at that entry.</param>
/// <param name="FileBytes">Length of the file.</param>
public sealed record SnapshotContent(long Revision, ulong AppliedIndex, long Keys, ulong Hash, long FileBytes)
{
    /// <summary>
    /// Set if etcd wrote the snapshot. <see cref="Hash"/> is then HarmonyDB's hash of the converted content, which
    /// differs from etcdutl's, and <see cref="AppliedIndex"/> is not etcd's.
    /// </summary>
    public EtcdSnapshotDetails? Etcd { get; init; }

    /// <summary>
    /// Whether its keyspace has a format of a later release, which is needed to restore it. Its checksums were verified
    /// all the same, but its streams, events and their snapshots are not counted.
    /// </summary>
    public bool IsOfNewerRelease { get; init; }

    /// <summary>The number of event streams, or persistence ids, in all journals.</summary>
    public long Streams { get; init; }

    /// <summary>The number of their events. Deleted ones count until their space is free.</summary>
    public long Events { get; init; }

    /// <summary>The number of their snapshots.</summary>
    public long StreamSnapshots { get; init; }
}

/// <summary>A first member of a cluster that was made of a snapshot.</summary>
/// <param name="ClusterId">
/// The new cluster; 0 for a member of <see cref="NewClusterOptions.InitialCluster"/> that will join the first.
/// </param>
/// <param name="MemberId">The member; 0 in the same case.</param>
/// <param name="Content">
/// What it begins with; the applied index is the restored directory's, one more than the snapshot's.
/// </param>
public sealed record RestoredMember(ulong ClusterId, ulong MemberId, SnapshotContent Content);
