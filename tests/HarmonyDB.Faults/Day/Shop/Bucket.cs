using HarmonyDB.Archive;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>An archive in a directory that fails as an object store does, while a file beside it exists.</summary>
internal sealed class Bucket(string directory) : IArchiveStore
{
    private readonly DirectoryArchiveStore _store = new(directory);

    public string OutageFile => $"{directory}.down";

    private DirectoryArchiveStore Store => File.Exists(OutageFile)
        ? throw new ArchiveStoreException("503 Service Unavailable", isTransient: true)
        : _store;

    public async Task<bool> CreateAsync(
        string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        await Store.CreateAsync(name, content, cancellationToken);

    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken) =>
        await Store.ReadAsync(name, cancellationToken);

    public IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        Store.ListAsync(prefix, cancellationToken);

    public async Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        await Store.DeleteAsync(name, cancellationToken);
}
