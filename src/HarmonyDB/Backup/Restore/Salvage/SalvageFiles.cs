using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The newest store and log of a damaged directory and its quarantine, open for reading. A directory gets a new birth
/// id whenever it rejoins, and only that id says which files belong together.
/// </summary>
internal sealed class SalvageFiles : IDisposable
{
    private readonly SystemDisk _disk = new();
    private readonly Stack<IDisposable> _held = new();
    private readonly UInt128 _owner;
    private readonly StoredIdentity? _identity;

    /// <exception cref="DataFolderException">It has no data, or data of a newer release.</exception>
    /// <exception cref="FileLockedException">A node runs on it.</exception>
    public SalvageFiles(string directory, CancellationToken token)
    {
        try
        {
            Lock(Path.Combine(directory, "lock"));
            Lock(NodeFiles.StorePath(directory) + ".lock");
            string incoming = Path.Combine(directory, "incoming");
            string[] folders = [directory, NodeFiles.LogPath(directory), incoming, Quarantine.PathIn(directory)];
            string[] paths = [.. folders.Where(_disk.DirectoryExists).SelectMany(_disk.ListFiles, Path.Combine)];
            StoredIdentity[] identities =
                [.. Named(IdentityFile.FileName).Select(ReadIdentity).OfType<StoredIdentity>()];
            ulong cluster = ReadIdentity(Path.Combine(directory, IdentityFile.FileName)) is { } current
                ? current.ClusterId | current.Replaces.ClusterId
                : 0;
            UInt128?[] foreign =
                [.. identities.Where(i => cluster != 0 && i.ClusterId != 0 && i.ClusterId != cluster).Select(OwnerOf)];
            StoreFile[] stores = [.. Named(".hdb").Concat(Named(".repair")).Select(OpenStore).OfType<StoreFile>()
                .Where(store => !foreign.Contains(store.Owner)).OrderByDescending(store => store.Mark)];

            Generation newest = paths.Select(path => LogRemains.OwnerOf(_disk, path))
                .Concat(stores.Select(store => store.Owner)).Concat(identities.Select(OwnerOf))
                .Except(foreign).OfType<UInt128>().DefaultIfEmpty()
                .Select(owner => Read(owner, stores, paths, token))
                .Aggregate((best, next) => next.IsAfter(best) ? next : best);
            _owner = newest.Owner;
            Log = newest.Log;
            _identity = identities.FirstOrDefault(i => OwnerOf(i) == _owner) ?? identities.FirstOrDefault();

            // Where its own store does not reach the log, one without an id or an earlier one is better than none.
            Store = newest.Store is { } own && own.Mark + 1 >= Log.FirstIndex ? own
                : stores.FirstOrDefault(store => store.Owner is null) ?? stores.FirstOrDefault(store => store.Mark > 0);
            if (Store is null && !Log.After(0).Any())
            {
                throw new DataFolderException($"Neither '{directory}' nor its quarantine has readable data.");
            }

            IEnumerable<string> Named(string end) => paths.Where(path => path.EndsWith(end, StringComparison.Ordinal));
        }
        catch (Exception e)
        {
            Dispose();
            if (e is NotSupportedException)
            {
                throw DirectoryChecks.OtherFormat(directory, e);
            }

            throw;
        }
    }

    /// <summary>It may have no entries.</summary>
    public LogRemains Log { get; }

    public StoreFile? Store { get; }

    /// <summary>The member as far as the files know it. Its name is empty if they do not.</summary>
    /// <param name="stored">The store's <see cref="ConfigurationRecord"/>, if that was read.</param>
    public SurvivingMember Describe(byte[]? stored)
    {
        ClusterMember? self = Log.After(0).Where(entry => entry.Kind == (byte)EntryKind.Configuration)
            .Select(entry => (entry.Index, Payload: entry.Payload.ToArray()))
            .Concat(stored is null ? [] : [ConfigurationRecord.Read(stored)]).OrderBy(entry => entry.Index)
            .SelectMany(entry => ClusterConfiguration.Parse(entry.Payload).Members)
            .LastOrDefault(member => StoredIdentity.LogOwnerOf(member.BirthId) == _owner);
        ulong mark = Store?.Mark ?? 0;
        return new SurvivingMember(
            _identity?.ClusterId ?? 0, self?.Id.Value ?? _identity?.MemberId ?? 0, self?.Name ?? _identity?.Name ?? "",
            self?.RaftAddress, self?.ClientUrls ?? [],
            Log.LastTerm, Math.Max(Log.LastIndex, mark), Math.Max(Log.CommitIndex, mark));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        while (_held.TryPop(out IDisposable? held))
        {
            held.Dispose();
        }
    }

    private static UInt128? OwnerOf(StoredIdentity identity) => StoredIdentity.LogOwnerOf(identity.BirthId);

    private void Lock(string path)
    {
        try
        {
            if (_disk.FileExists(path))
            {
                _held.Push(new SystemDisk().Lock(path));
            }
        }
        catch (DeviceFailedException)
        {
            // The volume is read-only, as is usual after errors. The refusal has latched only that disk object.
        }
    }

    private StoredIdentity? ReadIdentity(string path)
    {
        try
        {
            return IdentityFile.ReadFrom(_disk, path);
        }
        catch (DataFolderException)
        {
            return null;
        }
    }

    private StoreFile? OpenStore(string path)
    {
        if (SalvageSource.TryOpen(path, _disk) is not { } source)
        {
            return null;
        }

        _held.Push(source);
        return new StoreFile(path, source, StoreRemains.StatesOf(source, _disk));
    }

    private Generation Read(UInt128 owner, StoreFile[] stores, string[] paths, CancellationToken token)
    {
        StoreFile? store = stores.FirstOrDefault(store => store.Owner == owner && store.Mark > 0);
        var log = new LogRemains();
        _held.Push(log);
        log.Read(_disk, paths, owner, store?.Mark ?? 0, token);
        return new Generation(owner, store, log);
    }

    /// <summary>A store with its states, newest first. It has none if both meta pages are lost.</summary>
    internal sealed record StoreFile(string Path, SalvageSource Source, MetaPage[] States)
    {
        public UInt128? Owner => States is [var state, ..] ? StoredIdentity.LogOwnerOf(state.StoreId) : null;

        public ulong Mark => States is [var state, ..] ? state.Mark : 0;
    }

    private sealed record Generation(UInt128 Owner, StoreFile? Store, LogRemains Log)
    {
        private ulong End => Math.Max(Log.LastIndex, Store?.Mark ?? 0);

        private bool HasTerm => Log.LastTerm > 0 && Log.LastIndex == End;

        // As Raft compares logs.
        public bool IsAfter(Generation other) => HasTerm && other.HasTerm && Log.LastTerm != other.Log.LastTerm
            ? Log.LastTerm > other.Log.LastTerm
            : End > other.End;
    }
}
