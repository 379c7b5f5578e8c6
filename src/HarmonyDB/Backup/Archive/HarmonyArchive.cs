using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Archive;

/// <summary>Inspects, restores and prunes an archive. It needs no running database.</summary>
/// <remarks>
/// Thread-safe. Every method throws <see cref="ArchiveException"/> if the archive prevents it. Once the store has
/// responded, a restore and pruning retry a failed request for five minutes, and the other methods for seconds.
/// </remarks>
public sealed class HarmonyArchive
{
    private readonly TimeSpan _retention;

    /// <summary>Opens an archive, without making a request.</summary>
    /// <exception cref="ConfigurationProblemException">The options are invalid.</exception>
    public HarmonyArchive(ArchiveOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Objects = new ArchiveObjects(options).Retrying(StoreRequests.BriefRetryTime);
        _retention = options.Retention;
    }

    internal ArchiveObjects Objects { get; }

    internal TimeSpan RetryTime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Lists what can be restored. It only reads.</summary>
    public async Task<ArchiveStatus> StatusAsync(CancellationToken cancellationToken = default)
    {
        ArchiveContent content = await ArchiveContent.ReadAsync(Objects, cancellationToken).ConfigureAwait(false);
        return await content.DescribeAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Creates the data directory of a new cluster's first member, and checks it against the state hash in the log.
    /// The other members join with empty directories. The revision moves beyond all that the old cluster gave out.
    /// </summary>
    /// <param name="dataDirectory">The directory, which must be empty or not exist. It is durable on return.</param>
    /// <param name="options">The target and the member; null for a copy of the newest state.</param>
    /// <param name="cancellationToken">Ends it. As after any failure, no file is left.</param>
    /// <exception cref="ArgumentException">There are several targets, or a name or address is invalid.</exception>
    /// <exception cref="DataFolderException">The directory is not empty.</exception>
    /// <exception cref="IOException">The directory cannot be written, or there is no space.</exception>
    public async Task<ArchiveRestoreResult> RestoreAsync(
        string dataDirectory, ArchiveRestoreOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(dataDirectory);
        options ??= new ArchiveRestoreOptions();
        if (new object?[] { options.Time, options.Index, options.Mark }.Count(target => target is not null) > 1)
        {
            throw new ArgumentException("Give only one of a time, an index and a mark.", nameof(options));
        }

        ArchiveObjects objects = Objects.Retrying(RetryTime, options.Notice);
        ArchiveContent content = await ArchiveContent.ReadAsync(objects, cancellationToken).ConfigureAwait(false);
        return await ArchiveRestore.RunAsync(content, Path.GetFullPath(dataDirectory), options, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Rehearses a restore in a private directory, and deletes that again. It only reads the archive.
    /// </summary>
    /// <param name="scratchDirectory">Where to create the directory. It needs room for the database.</param>
    /// <param name="options">The target; null for the newest state. A takeover is ignored.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task<ArchiveRestoreResult> VerifyAsync(
        string scratchDirectory, ArchiveRestoreOptions? options = null, CancellationToken cancellationToken = default)
    {
        string directory = Path.Combine(scratchDirectory, $"harmony-verify-{Guid.NewGuid():n}");
        options = (options ?? new ArchiveRestoreOptions()) with { TakeOver = false };
        ArchiveRestoreResult result = await RestoreAsync(directory, options, cancellationToken).ConfigureAwait(false);
        Directory.Delete(directory, recursive: true);
        return result;
    }

    /// <summary>
    /// Expires what is beyond <see cref="ArchiveOptions.Retention"/>, and deletes what expired more than a day ago.
    /// The newest state always stays. It is safe beside a running cluster or restore.
    /// </summary>
    /// <returns>The number of deleted objects.</returns>
    public Task<int> PruneAsync(CancellationToken cancellationToken = default) =>
        ArchivePruner.RunAsync(Objects.Retrying(RetryTime), _retention, cancellationToken);

    /// <summary>Ends a fork: a timeline becomes the current one, and the other clusters stop uploading.</summary>
    /// <param name="timeline">The timeline's number. Each cluster's health names its own.</param>
    /// <param name="cancellationToken">Cancels the request, which may still take effect.</param>
    public async Task ChooseAsync(int timeline, CancellationToken cancellationToken = default)
    {
        Catalog catalog = await Catalog.ReadAsync(Objects, cancellationToken).ConfigureAwait(false);
        await catalog.ChooseAsync(catalog.Numbered(timeline), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lets another cluster continue the archive, such as one that was recovered or restored.</summary>
    /// <remarks>It is refused while the old cluster still uploads. Finding that out takes seconds.</remarks>
    /// <param name="clusterId">The cluster. It begins to upload within a minute.</param>
    /// <param name="cancellationToken">Cancels the request, which may still take effect.</param>
    /// <exception cref="ArgumentOutOfRangeException">The id is 0.</exception>
    public Task TakeOverAsync(ulong clusterId, CancellationToken cancellationToken = default) =>
        TakeOverAsync(clusterId, force: false, cancellationToken);

    /// <summary>Lets another cluster continue the archive, if forced also beside one that still uploads.</summary>
    /// <param name="clusterId">The cluster. It begins to upload within a minute.</param>
    /// <param name="force">As <see cref="ArchiveRestoreOptions.Force"/>.</param>
    /// <param name="cancellationToken">Cancels the request, which may still take effect.</param>
    /// <exception cref="ArgumentOutOfRangeException">The id is 0.</exception>
    public async Task TakeOverAsync(ulong clusterId, bool force, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfZero(clusterId);
        Catalog catalog = await Catalog.ReadAsync(Objects, cancellationToken).ConfigureAwait(false);
        if (catalog.Current is null)
        {
            throw new ArchiveException(ArchiveFailure.NotRestorable, "The archive is empty. Check its URL.");
        }

        if (!force && catalog.Current.ClusterId != clusterId)
        {
            ArchiveContent content = await ArchiveContent.ReadAsync(Objects, cancellationToken).ConfigureAwait(false);
            await new TakeoverGuard(content, cancellationToken).WatchAsync(null).ConfigureAwait(false);
        }

        await catalog.TakeOverAsync(clusterId, null, cancellationToken).ConfigureAwait(false);
    }
}
