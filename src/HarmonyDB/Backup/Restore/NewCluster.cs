using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>Turns a store and a log into those of a first member of a cluster with a new id.</summary>
internal sealed class NewCluster
{
    // The log starts with a small segment; the node allocates later ones by its own settings.
    private const int SegmentBytes = 1 << 20;

    private readonly NewClusterOptions _options;
    private readonly ClusterConfiguration _configuration;

    private NewCluster(NewClusterOptions options, ClusterConfiguration configuration)
    {
        _options = options;
        _configuration = configuration;
        ClusterMember self = configuration.Members.Single(member => member.Name == options.Name);
        Identity = new StoredIdentity(self.Name, self.BirthId, configuration.ClusterId, self.Id.Value);
    }

    /// <summary>The identity to write once <see cref="Found"/> has returned.</summary>
    public StoredIdentity Identity { get; }

    /// <summary>A cluster of one voter, with a random id. Writes nothing.</summary>
    /// <param name="options">The member, as <see cref="NewClusterChecks"/> returned it.</param>
    /// <param name="birthId">The id of its data directory.</param>
    public static NewCluster OfOne(NewClusterOptions options, Guid birthId) => OfOne(
        options, birthId, BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1);

    /// <summary>The same with a given id.</summary>
    public static NewCluster OfOne(NewClusterOptions options, Guid birthId, ulong clusterId)
    {
        var self = new NodeIdentity(options.Name!, options.RaftAddress!, [.. options.ClientUrls ?? []], birthId, 0, 0);
        return new NewCluster(options, options.Joiners.Aggregate(
            ClusterConfiguration.Initial(clusterId, [self]),
            (members, address) => members.WithLearner(PeerAddress.Normalize(address), wantsVote: true)));
    }

    /// <summary>The lineage of a cluster that is made from this state.</summary>
    public static Lineage LineageAfter(KeyspaceStateMachine keyspace)
    {
        Lineage source = keyspace.Configuration is { Index: > 0 } old
            ? ClusterConfiguration.Parse(old.Payload).Lineage
            : default;
        return source.Restored(keyspace.AppliedIndex + 1, keyspace.StateHash.Value);
    }

    /// <summary>Opens the log of a data directory that no node runs on, or creates it.</summary>
    public static SegmentedLog OpenLog(Disk disk, string directory, Guid birthId) => SegmentedLog.Open(
        disk,
        NodeFiles.LogPath(directory),
        new LogOptions { OwnerId = StoredIdentity.LogOwnerOf(birthId), SegmentBytes = SegmentBytes });

    /// <summary>Makes a state that of a new cluster. Archives replay this, so its effect must never change.</summary>
    public static void Apply(KeyspaceStateMachine keyspace, Founding founding)
    {
        ulong index = keyspace.AppliedIndex + 1;
        using ApplyBatch batch = keyspace.BeginApply();
        batch.ApplyConfiguration(index, founding.Configuration.Span);
        batch.RaiseRevision(founding.RevisionStep, founding.Compacts);
        batch.BeginCluster(founding.ClusterId);
        batch.Commit();
    }

    /// <summary>
    /// Applies the new configuration as the store's next entry, makes that durable, and starts the log after it.
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="log">The log. Its entries are discarded.</param>
    /// <param name="clusterVersion">The cluster version to start at.</param>
    /// <param name="isOfEtcd">
    /// Whether the store comes from etcd. That move has a write pause, so the revision stays by default.
    /// </param>
    /// <returns>What it applied.</returns>
    public Founding Found(Store store, SegmentedLog log, int clusterVersion, bool isOfEtcd = false)
    {
        var keyspace = new KeyspaceStateMachine(store);
        Lineage lineage = LineageAfter(keyspace);
        ClusterConfiguration configuration = _configuration.WithVersion(clusterVersion)
            .WithLineage(lineage with { Restores = Math.Max(lineage.Restores, _options.MinRestores) });
        bool advances = !(_options.KeepRevision || (isOfEtcd && !_options.AdvanceRevision));
        long bumped = keyspace.Revision + _options.BumpRevision;
        long revision = advances ? Beyond(Math.Max(bumped, _options.UsedRevision)) : bumped;
        var founding = new Founding
        {
            ClusterId = _configuration.ClusterId,
            Configuration = ByteString.CopyFrom(configuration.ToPayload()),
            Revision = revision,
            RevisionStep = revision - keyspace.Revision,
            Compacts = _options.MarkCompacted || advances,
        };
        Apply(keyspace, founding);

        // Into both meta pages: the log will not reach back to an older state.
        store.Checkpoint();
        using (WriteTransaction again = store.BeginWrite())
        {
            again.Commit(Durability.Flushed);
        }

        ulong term = log.HardState.Term + 1;
        log.Reset(keyspace.AppliedIndex, term, new LogHardState(term, 0, keyspace.AppliedIndex));
        log.Close();
        return founding;
    }

    // No cluster makes a revision each microsecond. So only a clock that is behind can be below the revision.
    private static long Beyond(long revision)
    {
        long microseconds = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() * 1000;
        return microseconds > revision ? microseconds : revision + 1_000_000_000;
    }
}
