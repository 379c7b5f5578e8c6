namespace HarmonyDB.Archive;

/// <summary>Where an archive keeps its objects: a directory, a bucket or a container.</summary>
/// <remarks>
/// Implementations must be thread-safe, and a read or listing must see every completed write. Names consist of
/// lowercase letters, digits, '-' and '/'. Any failure is an exception, whose message is logged and so must hold no
/// credential. A missing bucket or a denied request is a failure, never an empty result.
/// </remarks>
public interface IArchiveStore
{
    /// <summary>Creates an object atomically and durably, unless its name exists. It never overwrites one.</summary>
    /// <param name="name">The name.</param>
    /// <param name="content">Usually up to 4 MiB, and at most 32 MiB. Valid until the task completes.</param>
    /// <param name="cancellationToken">Cancels the request. The object may still be created.</param>
    /// <returns>False if the name exists.</returns>
    Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken);

    /// <summary>Reads a whole object; null if it does not exist.</summary>
    Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken);

    /// <summary>Lists all objects under a prefix, at any depth and in any order.</summary>
    /// <param name="prefix">Empty, or ends in '/'.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken);

    /// <summary>The same, for a store whose pages can be empty. A listing that shows no progress times out.</summary>
    /// <param name="prefix">Empty, or ends in '/'.</param>
    /// <param name="pageRead">To be called for each page, also for an empty one.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, Action pageRead, CancellationToken cancellationToken) =>
        ListAsync(prefix, cancellationToken);

    /// <summary>Deletes an object, if it exists.</summary>
    Task DeleteAsync(string name, CancellationToken cancellationToken);
}

/// <summary>An object of an <see cref="IArchiveStore"/>.</summary>
/// <param name="Name">Its whole name, as it was created.</param>
/// <param name="Bytes">Its size.</param>
/// <param name="CreatedAt">When it was written, by the store's clock.</param>
public readonly record struct ArchiveObject(string Name, long Bytes, DateTimeOffset CreatedAt);
