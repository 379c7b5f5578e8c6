namespace HarmonyDB.Raft;

/// <summary>
/// Holds the configuration in force, which is the newest in the log, committed or not (Raft paper, section 6). Also
/// holds the earlier ones that come back into force if it is truncated (R2, R3, R7), and the one that a snapshot of the
/// applied state must carry.
/// </summary>
internal sealed class ConfigurationHistory
{
    private readonly List<(LogIndex Index, Configuration Configuration)> _history = [];

    /// <summary>Starts from what is on disk.</summary>
    public ConfigurationHistory(RaftRestore restore)
    {
        foreach (var earlier in restore.EarlierConfigurations)
        {
            Append(earlier.Index, earlier.Configuration);
        }
        Append(restore.ConfigurationIndex, restore.Configuration);
        Invariant.Check(restore.ConfigurationIndex <= restore.LastIndex,
            $"The configuration is at index {restore.ConfigurationIndex}, beyond the end of the log at "
                + $"{restore.LastIndex}.");
        foreach (var (index, configuration) in _history)
        {
            Invariant.Check(!configuration.IsJoint || !configuration.Payload.IsEmpty,
                $"The joint configuration at {index} has no payload, without which it could never be left.");
        }
    }

    /// <summary>The configuration in force.</summary>
    public Configuration Current => _history[^1].Configuration;

    /// <summary>Its log index; zero if it did not come from the log.</summary>
    public LogIndex CurrentIndex => _history[^1].Index;

    /// <summary>
    /// The configuration that was in force at an index, and its own index; false if that is no longer known.
    /// </summary>
    public bool TryGetAt(LogIndex index, out LogIndex configurationIndex, out Configuration configuration)
    {
        for (var i = _history.Count - 1; i >= 0; i--)
        {
            if (_history[i].Index <= index)
            {
                (configurationIndex, configuration) = _history[i];
                return true;
            }
        }
        configurationIndex = LogIndex.Zero;
        configuration = Configuration.Empty;
        return false;
    }

    /// <summary>The configuration in force at an index, and all later ones.</summary>
    public IEnumerable<Configuration> Since(LogIndex index) =>
        _history.Skip(_history.FindLastIndex(each => each.Index <= index)).Select(each => each.Configuration);

    /// <summary>Whether a configuration between these two indexes, the second included, is in the log.</summary>
    public bool HasBetween(LogIndex afterIndex, LogIndex toInclusive)
    {
        foreach (var (index, _) in _history)
        {
            if (index > afterIndex && index <= toInclusive)
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>The index of the oldest known configuration that lists a member; false if there is none.</summary>
    public bool TryFindOldestWith(MemberId member, out LogIndex index)
    {
        foreach (var (configurationIndex, configuration) in _history)
        {
            if (configuration.IsMember(member))
            {
                index = configurationIndex;
                return true;
            }
        }
        index = LogIndex.Zero;
        return false;
    }

    /// <summary>The metadata of a snapshot at an applied index; null if it is no longer known.</summary>
    public SnapshotMetadata? Describe(LogIndex index, RaftLog log) =>
        index > LogIndex.Zero && log.TryTermAt(index, out var term)
            && TryGetAt(index, out var configurationIndex, out var configuration)
        && !configuration.IsEmpty
            ? new SnapshotMetadata(index, term, configuration, configurationIndex)
            : null;

    /// <summary>Puts a configuration into force.</summary>
    public void Append(LogIndex index, Configuration configuration)
    {
        Invariant.Check(
            _history.Count == 0 || index > CurrentIndex,
            $"A configuration at {index} does not follow the one at {CurrentIndex}.");
        _history.Add((index, configuration));
    }

    /// <summary>Drops the configurations from this index on.</summary>
    public void TruncateFrom(LogIndex index)
    {
        while (_history[^1].Index >= index)
        {
            Invariant.Check(_history.Count > 1, $"Truncating from {index} leaves no configuration.");
            _history.RemoveAt(_history.Count - 1);
        }
    }

    /// <summary>The log was replaced by a snapshot, so its configurations no longer apply (R8).</summary>
    public void Replace(LogIndex index, Configuration configuration)
    {
        _history.Clear();
        _history.Add((index, configuration));
    }

    /// <summary>
    /// Entries up to this index are applied, hence committed. Configurations superseded by then can neither return nor
    /// be requested.
    /// </summary>
    public void AppliedTo(LogIndex index)
    {
        while (_history.Count > 1 && _history[1].Index <= index)
        {
            _history.RemoveAt(0);
        }
    }
}
