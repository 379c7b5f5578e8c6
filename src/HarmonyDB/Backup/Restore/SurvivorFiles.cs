using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The files of a member whose cluster is gone, locked and open. Unlike a starting node it never discards them in
/// favour of a peer's: a corrupt store is rebuilt from the log, or else reported.
/// </summary>
internal sealed class SurvivorFiles : IDisposable
{
    private const long ReadBytes = 8 << 20;
    private const long MaxUnwrittenBytes = 48 << 20;

    private const string Remedy =
        "Use another member's directory or a snapshot. Without either, add --salvage-to.";

    private readonly Disk _disk;
    private readonly bool _skipsHash;
    private readonly Stack<IDisposable> _held = new();

    // Null if it is corrupt or missing.
    private Store? _store;

    private SurvivorFiles(Disk disk, string directory, bool skipsHash)
    {
        _skipsHash = skipsHash;
        _disk = disk;
        Directory = directory;
        try
        {
            if (IdentityFile.Read(disk, directory) is null)
            {
                throw new DataFolderException($"'{directory}' is not a data directory: it has no file 'identity'.");
            }

            if (disk is SystemDisk
                && SystemDisk.FindForeignOwner(Path.Combine(directory, "identity")) is (uint owner, uint self))
            {
                throw new DataFolderException(
                    $"The files in '{directory}' belong to user {owner}, "
                    + $"who could not read what user {self} writes there. "
                    + $"Run this as user {owner}.");
            }

            _held.Push(disk.Lock(Path.Combine(directory, "lock")));
            _held.Push(disk.Lock(NodeFiles.StorePath(directory) + ".lock"));
            Identity = IdentityFile.Read(disk, directory)!;
            if (Identity.Replaces != default || Quarantine.HasRejoinMarker(disk, directory))
            {
                throw new DataFolderException(
                    $"The files in '{directory}' were found corrupt and quarantined. {Remedy}");
            }

            _held.Push(Log = OpenLog());
            OpenStore();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Directory { get; }

    public StoredIdentity Identity { get; }

    public SegmentedLog Log { get; }

    private StoreOptions StoreOptions => new()
    {
        Disk = _disk,
        StoreId = Identity.BirthId,
        IsLockedByCaller = true,
        MaximumUnwrittenBytes = MaxUnwrittenBytes,
        MaxDirtyBytes = MaxUnwrittenBytes,
        MaxKeyBytes = StoreLimits.MaxKeyBytes,
    };

    /// <exception cref="DataFolderException">It is no member's, or too much of it is corrupt.</exception>
    /// <exception cref="FileLockedException">A node runs on it.</exception>
    public static SurvivorFiles Open(Disk disk, string directory, bool skipsHash = false)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        return new SurvivorFiles(disk, Path.GetFullPath(directory), skipsHash);
    }

    /// <exception cref="DataFolderException">The member never received an entry.</exception>
    public SurvivingMember Describe()
    {
        ulong applied = _store?.DurableMark ?? 0;
        var configurations = ConfigurationReader.Read(Log, Log.FirstIndex).ToList();
        if (_store is not null && new KeyspaceStateMachine(_store).Configuration is { Index: > 0 } stored)
        {
            configurations.Add((new LogIndex(stored.Index), ClusterConfiguration.Parse(stored.Payload)));
        }

        if (configurations.Count == 0)
        {
            throw new DataFolderException($"'{Directory}' has received nothing from a cluster. {Remedy}");
        }

        // The newest one that names it: it may have been removed since.
        ClusterMember? self = configurations.OrderBy(found => found.Index)
            .Select(found => found.Configuration.Find(Identity.BirthId))
            .LastOrDefault(member => member is not null);
        return new SurvivingMember(
            Identity.ClusterId,
            Identity.MemberId,
            self?.Name ?? Identity.Name,
            self?.RaftAddress,
            self?.ClientUrls ?? [],
            Log.TermAt(Log.LastIndex),
            Log.LastIndex,
            Math.Max(Log.HardState.Commit, applied));
    }

    /// <summary>Verifies every page of the store, and its state hash unless that is skipped.</summary>
    /// <exception cref="DataFolderException">It is corrupt, and the log cannot rebuild it.</exception>
    public void Check(Action<double> progress, CancellationToken cancellationToken)
    {
        CheckReport? report = _store?.Check(at => progress((double)at.PagesDone / at.PagesTotal), cancellationToken);
        if (report is { IsHealthy: false })
        {
            DiscardStore($"The store is corrupt: {report.Problems[0]}");
        }
        else if (!_skipsHash && _store is not null && ContentCheck.FindMismatch(_store, cancellationToken) is { } found)
        {
            DiscardStore($"The store is damaged. {found} {ContentCheck.Override}");
        }
    }

    /// <summary>Applies every entry of the log that the store lacks, without making it durable.</summary>
    /// <returns>The store, which this object still owns.</returns>
    /// <exception cref="DataFolderException">An entry cannot be read or applied.</exception>
    public Store ApplyLog(Action<double> progress, CancellationToken cancellationToken)
    {
        if (_store is null)
        {
            Quarantine.TakeStore(_disk, Directory);
            _store = Store.Open(NodeFiles.StorePath(Directory), StoreOptions);
        }

        var keyspace = new KeyspaceStateMachine(_store);
        var applier = new EntryApplier(keyspace);
        var reader = new LogWriter(Log);
        ulong first = keyspace.AppliedIndex;
        try
        {
            while (keyspace.AppliedIndex < Log.LastIndex)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (!applier.AnyWaiting)
                {
                    var (from, to) = (new LogIndex(keyspace.AppliedIndex + 1), new LogIndex(Log.LastIndex + 1));
                    applier.Add(new ApplyEffect(reader.Read(new LogRead(0, from, to, ReadBytes, MemberId.None))));
                }

                applier.ApplyWaiting(out _);
                progress((double)(keyspace.AppliedIndex - first) / (Log.LastIndex - first));
            }
        }
        catch (KeyspaceCorruptException e)
        {
            throw new DataFolderException($"The log in '{Directory}' cannot be applied: {e.Message}", e);
        }

        return _store;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _store?.Dispose();
        while (_held.TryPop(out IDisposable? held))
        {
            held.Dispose();
        }
    }

    private SegmentedLog OpenLog()
    {
        string path = NodeFiles.LogPath(Directory);
        if (!_disk.DirectoryExists(path) || _disk.ListFiles(path).Count == 0)
        {
            throw new DataFolderException($"'{Directory}' has no log. {Remedy}");
        }

        try
        {
            return NewCluster.OpenLog(_disk, Directory, Identity.BirthId);
        }
        catch (NotSupportedException e)
        {
            throw DirectoryChecks.OtherFormat(path, e);
        }
        catch (LogDamagedException e)
        {
            throw new DataFolderException(
                $"The log '{e.Path}' is corrupt at byte {e.Offset}: {e.Finding}. {Remedy}", e);
        }
    }

    private void OpenStore()
    {
        string path = NodeFiles.StorePath(Directory);
        if (Quarantine.IsStoreMarked(_disk, Directory) && !(_skipsHash && Log.FirstIndex > 1))
        {
            DiscardStore("The store was found corrupt, or diverged from the other members, while the node ran. "
                + "If only its hash is wrong, --skip-hash-check takes it as it is.");
            return;
        }

        if (!_disk.FileExists(path) && !IncomingSnapshot.IsComplete(_disk, Directory, Log))
        {
            DiscardStore($"'{path}' is missing.");
            return;
        }

        try
        {
            _store = StartupRecovery.OpenNewestStore(_disk, Directory, Log, StoreOptions);
            IncomingSnapshot.DiscardAll(_disk, Directory);
            DirectoryChecks.RefuseForeignStore(_store, Identity, Directory);
            if (new KeyspaceStateMachine(_store).AppliedIndex < Log.FirstIndex - 1)
            {
                DiscardStore($"'{path}' has gone back to entry {_store.DurableMark}.");
            }
        }
        catch (StoreDamagedException e)
        {
            DiscardStore($"Page {e.Page} of '{path}' is corrupt: {e.Reason}.");
        }
        catch (Exception e) when (e is NotSupportedException or KeyspaceCorruptException)
        {
            throw DirectoryChecks.OtherFormat(path, e);
        }
    }

    private void DiscardStore(string finding)
    {
        if (Log.FirstIndex > 1)
        {
            throw new DataFolderException(
                $"{finding} The log starts at entry {Log.FirstIndex}, so it cannot rebuild the store. {Remedy}");
        }

        _store?.Dispose();
        _store = null;
    }
}
