using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Opens the log and store of a locked directory, and handles corruption. A damaged store stays until a complete log or
/// a verified copy replaces it. Only a log that may have lost a vote or an uncommitted entry costs the member its id.
/// src/HarmonyDB.Core/Replication/DESIGN.md has the reasoning.
/// </summary>
internal sealed class StartupRecovery
{
    private const string Remedy = "Put an intact copy of the whole directory back, or restore a backup with harmony "
        + "snapshot restore or harmony archive restore. Without one, run harmony recover --salvage-to.";

    private readonly NodeSettings _settings;
    private readonly Disk _disk;
    private readonly Func<Guid> _newBirthId;
    private readonly Action<string> _tell;
    private LogDamagedException? _skipped;

    /// <summary>Creates the recovery of one directory.</summary>
    /// <param name="settings">Names the directory and the node.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="newBirthId">Creates a birth id for a directory that is reinitialized.</param>
    /// <param name="tell">Receives messages for the operator.</param>
    public StartupRecovery(NodeSettings settings, Disk disk, Func<Guid> newBirthId, Action<string> tell)
    {
        _settings = settings;
        _disk = disk;
        _newBirthId = newBirthId;
        _tell = tell;
    }

    private string Folder => _settings.DataDirectory;

    /// <summary>Opens the log and the store.</summary>
    /// <param name="identity">The directory's identity. It is replaced if the directory is reinitialized.</param>
    /// <exception cref="DataFolderException">A file that this node cannot do without is corrupt.</exception>
    public (SegmentedLog Log, OpenStore Store) Open(ref StoredIdentity identity)
    {
        if (_disk.FileExists(UnfinishedMarks.RecoverPath(Folder)))
        {
            throw new DataFolderException(
                $"The recovery of '{Folder}' was interrupted. Finish it: harmony recover --data-dir '{Folder}'");
        }

        if (Quarantine.HasRejoinMarker(_disk, Folder))
        {
            identity = Quarantine.ClaimDirectory(_disk, Folder, identity, _newBirthId, finding: null);
        }

        if (identity.IsRemoved)
        {
            _tell($"Member {identity.MemberId:x} of cluster {identity.ClusterId:x16} is no longer a member. Its files "
                + $"are set aside in '{Path.Combine(Folder, "quarantine")}', and this node joins as a new member. "
                + "They can be deleted once it has caught up.");
            identity = Quarantine.TakeRemoved(_disk, Folder, identity, _newBirthId, _tell);
        }

        SegmentedLog log;
        try
        {
            log = OpenLogPastDamage(identity);
        }
        catch (LogDamagedException damage)
        {
            identity = Rejoin(identity, damage);
            log = OpenLog(identity);
        }

        try
        {
            return (log, RecoverStore(identity, log));
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Whether a store of the same content fits in place of this one and the quarantine.</summary>
    public static bool HasRoomToRebuild(Disk disk, string directory, Store store)
    {
        StoreStatistics size = store.Statistics;
        long lacking = (size.UsedPageCount * size.PageSizeBytes / 10 * 11) - size.FileBytes;
        long quarantined = new QuarantineBudget(disk, directory, tell: _ => { }).MeasureBytes();
        return lacking - quarantined <= disk.FreeBytesOf(directory);
    }

    /// <summary>The options for opening a directory's store.</summary>
    public StoreOptions StoreOptions(StoredIdentity identity) => new()
    {
        Disk = _disk,
        PageSizeBytes = _settings.Store.PageSizeBytes,
        StoreId = identity.BirthId,
        MaximumReaders = _settings.Store.ReadersMaximum,
        MaximumUnwrittenBytes = _settings.Store.UnwrittenBytesMaximum,
        MaxDirtyBytes = _settings.Store.UnwrittenBytesMaximum,
        MaxKeyBytes = StoreLimits.MaxKeyBytes,
        ReverifyAfter = _settings.Store.ReverifyAfter ?? TimeSpan.MaxValue,
        IsLockedByCaller = true,
    };

    // The second try reads the device again.
    private SegmentedLog OpenLogPastDamage(StoredIdentity identity)
    {
        try
        {
            return OpenLog(identity);
        }
        catch (LogDamagedException damage) when (identity.ClusterId != 0)
        {
            SegmentedLog log = OpenLog(identity, skipsDamageThrough: ReadApplied(identity)?.Applied ?? 0);
            _tell($"{Describe(damage)} A second read has the vote, and all entries from {log.FirstIndex} on. Any "
                + "earlier ones are committed. Check the disk.");
            _skipped = damage;
            return log;
        }
    }

    private SegmentedLog OpenLog(StoredIdentity identity, ulong? skipsDamageThrough = null)
    {
        string directory = NodeFiles.LogPath(Folder);
        var progress = new RecoveryProgress(_tell, TimeProvider.System);
        var options = new LogOptions
        {
            OwnerId = StoredIdentity.LogOwnerOf(identity.BirthId),
            SegmentBytes = (int)SegmentSizes.Of(_settings).MinBytes,
            MaximumEntryBytes = LimitSettings.RequestBytesLargest + LimitSettings.RequestOverheadBytes,
            Progress = progress.Report,
            SkipsDamageThrough = skipsDamageThrough,
        };
        SegmentedLog log;
        try
        {
            log = SegmentedLog.Open(_disk, directory, options);
        }
        catch (NotSupportedException e)
        {
            throw DirectoryChecks.OtherFormat(directory, e);
        }
        catch (LogDamagedException e) when (e.IsForeign)
        {
            throw new DataFolderException($"'{e.Path}' belongs to the log of another directory. Put the original files "
                + "back.", e);
        }

        if (log.Recovery.CutBytes > 0)
        {
            NodeMetrics.For(_settings.DatabaseName).TailCut(log.Recovery.CutBytes);
            _tell($"Truncated a torn tail of {log.Recovery.CutBytes} bytes from the log, at byte "
                + $"{log.Recovery.CutOffset} of '{log.Recovery.CutPath}'. It was written before the last crash and "
                + "never acknowledged.");
        }

        return log;
    }

    private OpenStore RecoverStore(StoredIdentity identity, SegmentedLog log)
    {
        TryInstallRepair(log);
        OpenStore? open = TryOpenStore(identity, log, out string damage);
        if (open is { DamagedPage: null })
        {
            return open;
        }

        // Opening has just verified the log, so it is a replacement already.
        bool isReplaced = open is null
            ? log.FirstIndex == 1 || IncomingSnapshot.IsComplete(_disk, Folder, log)
            : log.FirstIndex == 1 && (!_settings.RejoinsWhenDamaged || HasRoomToRebuild(_disk, Folder, open.Store));
        if (isReplaced)
        {
            open?.Dispose();
            long bytes = log.FirstIndex == 1 ? QuarantineBudget.LengthOf(_disk, NodeFiles.StorePath(Folder)) : 0;
            QuarantineStore(damage);
            new QuarantineBudget(_disk, Folder, _tell).MakeRoom(bytes);
            return OpenStore(identity, log);
        }

        bool isAlone = IsAlone(identity, log);
        if (isAlone ? open is null : !_settings.RejoinsWhenDamaged)
        {
            open?.Dispose();
            throw new DataFolderException($"{damage} The log begins at entry {log.FirstIndex}, so it cannot rebuild "
                + $"the store. {RejoinBlocker(identity, FindConfiguration(identity, log))}");
        }

        _tell($"{damage} The member keeps its log and its vote.");
        return open ?? DataFolder.OpenStore.Placeholder(
            "The store is missing, does not open, or has diverged.",
            NodeFiles.StorePath(Folder),
            _settings.Store.ReadersMaximum);
    }

    private bool TryInstallRepair(SegmentedLog log)
    {
        if (StagedStoreRepair.Find(_disk, Folder, log) is not { } path)
        {
            return false;
        }

        QuarantineStore("A verified copy replaces the damaged store.");
        _disk.Rename(path, NodeFiles.StorePath(Folder));
        IncomingSnapshot.FlushReplacement(_disk, Folder);
        return true;
    }

    // Returns null and the reason if there is no usable store.
    private OpenStore? TryOpenStore(
        StoredIdentity identity, SegmentedLog log, out string damage, bool isSecondTry = false)
    {
        string path = NodeFiles.StorePath(Folder);
        damage = "The store was found corrupt, or diverged from the other members, while the node ran.";
        if (Quarantine.IsStoreMarked(_disk, Folder) && !TryRefuteMark(identity, log))
        {
            return null;
        }

        if (log.FirstIndex > 1 && !_disk.FileExists(path) && !IncomingSnapshot.IsComplete(_disk, Folder, log))
        {
            damage = $"'{path}' is missing.";
            return null;
        }

        try
        {
            OpenStore store = OpenStore(identity, log);
            ulong mark = store.Store.DurableMark;
            if (log.FirstIndex == 1 || mark >= log.FirstIndex - 1)
            {
                store = store with { DamagedPage = ConfirmFinding(store.Store) };
                damage = $"{store.DamagedPage}";
                return store;
            }

            // The log is truncated only after the store is durable, so one of them has lost flushed data.
            store.Store.Dispose();
            damage = _skipped is not null ? $"{Describe(_skipped)} The store needs the entries after {mark}."
                : mark == 0 ? $"'{path}' is empty."
                : $"'{path}' has gone back to entry {mark}.";
        }
        catch (StoreDamagedException e)
        {
            damage = e.Message;
            // This throws if the device reads nothing, which says nothing about the file.
            if (e.IsUnreadable && StoreFileCheck.IsReadable(path, _disk, e.Page) && isSecondTry)
            {
                throw new DataFolderException($"Reading page {e.Page} of '{path}' fails intermittently. Check the "
                    + "disk, then start this node again.", e);
            }

            if (!isSecondTry)
            {
                DropCache(path);
                return TryOpenStore(identity, log, out damage, isSecondTry: true)
                    ?? (TryRepairSpaceMap(log) ? TryOpenStore(identity, log, out damage, isSecondTry: true) : null);
            }
        }

        return null;
    }

    private bool TryRepairSpaceMap(SegmentedLog log) =>
        log.FirstIndex > 1 && StagedStoreRepair.TryCopyOwnTrees(_disk, Folder, log) && TryInstallRepair(log);

    private void DropCache(string path)
    {
        using IDiskFile file = _disk.Open(path, DiskFileMode.ReadOnly);
        file.DropCache();
    }

    private DamagedPage? ConfirmFinding(Store store)
    {
        if (FindingMark.Read(_disk, Folder) is { } page && new DamageCheck(store).Persists(page))
        {
            return page;
        }

        FindingMark.Clear(_disk, Folder);
        return null;
    }

    // Releases before 0.8.0 write the same mark for a corrupt page. A lone node can have diverged only from its hash.
    private bool TryRefuteMark(StoredIdentity identity, SegmentedLog log)
    {
        string path = NodeFiles.StorePath(Folder);
        try
        {
            if (log.FirstIndex == 1 || !_disk.FileExists(path) || !IsAlone(identity, log)
                || ContentCheck.FindMismatch(_disk, path, CancellationToken.None) is not null)
            {
                return false;
            }
        }
        catch (StoreDamagedException)
        {
            // That explains the mark.
        }

        // Without the mark of a clean close, the scrub begins at once.
        using (IDiskFile file = _disk.Open(path, DiskFileMode.Open))
        {
            file.TakeCleanMark();
        }

        Quarantine.UnmarkStore(_disk, Folder);
        return true;
    }

    private bool IsAlone(StoredIdentity identity, SegmentedLog log) =>
        identity.ClusterId == 0 || (FindConfiguration(identity, log) is { } configuration
            ? configuration.Members.All(member => member.Id.Value == identity.MemberId)
            : _settings.Members.Count <= 1 && !_settings.Discovery.IsOn);

    private void QuarantineStore(string damage)
    {
        string? taken = Quarantine.TakeStore(_disk, Folder);
        NodeMetrics.For(_settings.DatabaseName).FileQuarantined(DiskPart.Store);
        _tell(taken is null ? damage : $"{damage} It is quarantined as '{taken}'.");
    }

    // Reads the pages that a start needs, so that their corruption shows now and not later.
    private OpenStore OpenStore(StoredIdentity identity, SegmentedLog log)
    {
        Store? store = null;
        try
        {
            store = OpenNewestStore(_disk, Folder, log, StoreOptions(identity));
            DirectoryChecks.RefuseForeignStore(store, identity, Folder);
            var keyspace = new KeyspaceStateMachine(store);
            _ = keyspace.Configuration;
            return new OpenStore(store, keyspace);
        }
        catch (Exception e)
        {
            store?.Dispose();
            if (e is NotSupportedException or KeyspaceCorruptException)
            {
                throw DirectoryChecks.OtherFormat(NodeFiles.StorePath(Folder), e);
            }

            throw;
        }
    }

    // A snapshot is installed once the log begins after it. If the node stopped before the store was replaced, that is
    // done now (R45, R46, R48).
    internal static Store OpenNewestStore(Disk disk, string directory, SegmentedLog log, StoreOptions options)
    {
        string path = NodeFiles.StorePath(directory);
        IncomingSnapshot.FlushReplacement(disk, directory);
        bool waits = IncomingSnapshot.IsComplete(disk, directory, log);
        Store? store = !waits || disk.FileExists(path) ? Store.Open(path, options) : null;
        if (waits && (store is null || store.DurableMark < log.FirstIndex - 1))
        {
            store?.Dispose();
            IncomingSnapshot.ReplaceStore(disk, directory, log.FirstIndex - 1, log.TermAt(log.FirstIndex - 1));
            store = Store.Open(path, options);
        }

        IncomingSnapshot.DiscardAll(disk, directory, keepsPartial: true);
        return store!;
    }

    // The exception's own advice applies only to an unchanged directory.
    private static string Describe(LogDamagedException damage) =>
        $"The log '{damage.Path}' is corrupt at byte {damage.Offset}: {damage.Finding}.";

    private StoredIdentity Rejoin(StoredIdentity identity, LogDamagedException damage)
    {
        if (RejoinBlocker(identity, FindConfiguration(identity, log: null)) is { } obstacle)
        {
            throw new DataFolderException($"{damage.Message} {obstacle}", damage);
        }

        string finding = Describe(damage);
        StoredIdentity claimed = Quarantine.ClaimDirectory(_disk, Folder, identity, _newBirthId, finding);
        NodeMetrics.For(_settings.DatabaseName).FileQuarantined(DiskPart.Log);
        _tell($"{finding} All files of member {identity.MemberId:x} are quarantined in "
            + $"'{Path.Combine(Folder, "quarantine")}'. This node no longer votes as that member. It asks to rejoin "
            + "under a new id, and waits until the others have a quorum without it.");
        return claimed;
    }
    // Why this node cannot rejoin as a new member, with the remedy; null if it can.
    private string? RejoinBlocker(StoredIdentity identity, ClusterConfiguration? configuration)
    {
        // Exclude the members that a joint configuration removes, since the cluster continues without them. Exclude
        // learners, which cannot readmit a member.
        bool hasLearners = configuration?.Members.Any(m => m.IsLearner && m.Id.Value != identity.MemberId) ?? false;
        string[] others =
        [
            .. configuration?.ToMessage()
                    .Members.Where(m => m.MemberId != identity.MemberId && !m.IsLearner)
                    .Select(m => m.RaftAddress)
                ?? [],
        ];
        if (identity.ClusterId == 0 || (configuration is not null && others.Length == 0))
        {
            return hasLearners
                ? $"No other member is a voter, so none could readmit this node. {Remedy}"
                : $"No other member has the data. {Remedy}";
        }

        if (!_settings.RejoinsWhenDamaged)
        {
            return $"Set harmony.recovery.rejoin-when-damaged = on, or run on another node: "
                + $"harmony member remove {identity.MemberId:x}; "
                + $"harmony member add {_settings.Self.RaftAddress}. Then empty '{Folder}' and start this node with "
                + $"harmony.cluster.join = on.";
        }

        return _settings.Members.Count > 1 || _settings.Discovery.IsOn ? null
            : others.Length > 0 ? $"{string.Join(", ", others)} may have the data, but harmony.cluster.members lists "
                + "no peer to ask. Add them there and start this node again."
            : $"harmony.cluster.members names no other member. If there is one, "
                + $"add it there and start this node again: it has the data. If not: {Remedy}";
    }

    /// <summary>The newest configuration that can be read although log or store is corrupt; null if none can.</summary>
    private ClusterConfiguration? FindConfiguration(StoredIdentity identity, SegmentedLog? log)
    {
        ConfigurationCopy?[] copies = [ReadApplied(identity), ConfigurationCopy.Read(_disk, Folder, identity)];
        (ulong Index, ClusterConfiguration? Configuration) newest =
            copies.MaxBy(copy => copy?.Applied) is { } applied && applied.Applied + 1 >= (log?.FirstIndex ?? 0)
                ? (applied.Index, ClusterConfiguration.Parse(applied.Payload))
                : default;

        // The store is behind the log. Members that joined since are in the log, as far as it can be read.
        var inLog = (log is null
            ? ConfigurationReader.ReadDamaged(
                _disk, NodeFiles.LogPath(Folder), StoredIdentity.LogOwnerOf(identity.BirthId))
            : ConfigurationReader.Read(log, log.FirstIndex)).LastOrDefault();
        if (inLog.Index.Value <= newest.Index)
        {
            return newest.Configuration;
        }

        // A partial log that lists no other member does not prove that none joined later.
        bool mayLack = log is null && newest.Configuration is null && inLog.Configuration.Members.Count == 1;
        return mayLack ? null : inLog.Configuration;
    }

    // What the closed store has applied; null if that is nothing, or cannot be read.
    private ConfigurationCopy? ReadApplied(StoredIdentity identity)
    {
        try
        {
            using var store = Store.Open(
                NodeFiles.StorePath(Folder), new StoreOptions { Disk = _disk, ReadOnly = true });
            (ulong index, byte[] payload) = new KeyspaceStateMachine(store).Configuration;
            return index == 0 || store.StoreId != identity.BirthId ? null : new(store.DurableMark, index, payload);
        }
        catch (Exception e) when (e
            is StoreDamagedException or FileNotFoundException or NotSupportedException or KeyspaceCorruptException)
        {
            return null;
        }
    }
}
