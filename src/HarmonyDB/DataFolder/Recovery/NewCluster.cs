using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>Turns a store and a log into those of the only member of a cluster with a new id.</summary>
internal sealed class NewCluster
{
    // The log starts with a small segment; the node allocates later ones by its own settings.
    private const int SegmentBytes = 1 << 20;

    private readonly NewClusterOptions _options;
    private readonly ClusterConfiguration _configuration;

    /// <summary>Checks the options and draws the cluster id. Writes nothing.</summary>
    /// <param name="options">The member, with a name and an address.</param>
    /// <param name="birthId">The id of its data directory.</param>
    /// <exception cref="ArgumentException">An option cannot be used.</exception>
    public NewCluster(NewClusterOptions options, Guid birthId)
    {
        if (string.IsNullOrWhiteSpace(options.Name)
            || Encoding.UTF8.GetByteCount(options.Name) > IdentityFile.NameBytesMaximum)
        {
            throw new ArgumentException(
                $"\"{options.Name}\" cannot be a member's name; it must have 1 to "
                + $"{IdentityFile.NameBytesMaximum} bytes.");
        }

        if (options.RaftAddress is null || !SettingsReader.IsPeerAddress(options.RaftAddress))
        {
            throw new ArgumentException(
                $"\"{options.RaftAddress}\" cannot be a member's address; it must be host:port.");
        }

        if (options.ClientUrls?.FirstOrDefault(url => !SettingsReader.IsClientUrl(url)) is { } wrong)
        {
            throw new ArgumentException(
                $"\"{wrong}\" cannot be a client URL; it must be one such as http://127.0.0.1:2379.");
        }

        if (options.BumpRevision is < 0 or > NewClusterOptions.MaxBumpRevision)
        {
            throw new ArgumentException(
                $"The revision cannot be raised by {options.BumpRevision}; 0 to {NewClusterOptions.MaxBumpRevision} is "
                + "allowed.");
        }

        _options = options;
        ulong clusterId = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
        var self = new NodeIdentity(options.Name, options.RaftAddress, [.. options.ClientUrls ?? []], birthId, 0, 0);
        _configuration = ClusterConfiguration.Initial(clusterId, [self]);
        Identity = new FolderIdentity(options.Name, birthId, clusterId, _configuration.Members[0].Id.Value);
    }

    /// <summary>The identity to write once <see cref="Found"/> has returned.</summary>
    public FolderIdentity Identity { get; }

    /// <summary>Opens the log of a data directory that no node runs on, or creates it.</summary>
    public static SegmentedLog OpenLog(Disk disk, string directory, Guid birthId) => SegmentedLog.Open(
        disk,
        NodeFiles.LogPath(directory),
        new LogOptions { OwnerId = FolderIdentity.LogOwnerOf(birthId), SegmentBytes = SegmentBytes });

    /// <summary>
    /// Applies the new configuration as the store's next entry, makes that durable, and starts the log after it.
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="log">The log. Its entries are discarded.</param>
    /// <param name="clusterVersion">The cluster version to start at.</param>
    public void Found(Store store, SegmentedLog log, int clusterVersion)
    {
        var keyspace = new KeyspaceStateMachine(store);
        using (ApplyBatch batch = keyspace.BeginApply())
        {
            batch.ApplyConfiguration(keyspace.AppliedIndex + 1, _configuration.WithVersion(clusterVersion).ToPayload());
            batch.RaiseRevision(_options.BumpRevision, _options.MarkCompacted);
            batch.Commit();
        }

        // Into both meta pages: the log will not reach back to an older state.
        store.Checkpoint();
        using (WriteTransaction again = store.BeginWrite())
        {
            again.Commit(Durability.Flushed);
        }

        ulong term = log.HardState.Term + 1;
        log.Reset(keyspace.AppliedIndex, term, new LogHardState(term, 0, keyspace.AppliedIndex));
        log.Close();
    }
}
