using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Converts a snapshot of etcd 3.4 to 3.6 into a store, in one pass. Members and alarms are left out.
/// </summary>
internal sealed class EtcdSnapshot
{
    // Of the store's changed pages, and again of its committed pages that are not written yet. With the replaced
    // and the spare pages, the store takes about three times as much. More saves little time.
    private const long StoreMemoryBytes = 8 << 20;

    // A key of the bucket "key": revision, '_', sub-revision, and 't' for a deletion.
    private const int RevisionBytes = 17;

    // Leaves room for any bump and any number of later writes.
    private const long MaxRevision = long.MaxValue / 2;

    private const int KeyBytesShown = 64;
    private const int RecordsPerReport = 1024;

    private readonly BoltFile _file;
    private readonly Action<double>? _progress;
    private readonly CancellationToken _cancellationToken;
    private EtcdSnapshotDetails _details = new();
    private long _records;

    private EtcdSnapshot(Stream file, Action<double>? progress, CancellationToken cancellationToken)
    {
        _file = new BoltFile(file);
        _progress = progress;
        _cancellationToken = cancellationToken;
    }

    /// <summary>Creates a store with what the snapshot holds. After a failure the caller deletes the store.</summary>
    /// <param name="file">The snapshot; its SHA-256 is the caller's to check.</param>
    /// <param name="storePath">The file to create.</param>
    /// <param name="disk">The disk it lives on.</param>
    /// <param name="storeId">The store's identity.</param>
    /// <param name="progress">Receives the share of the work that is done, from 0 to 1.</param>
    /// <param name="cancellationToken">Ends it between two records.</param>
    /// <exception cref="InvalidDataException">The file is corrupt, or holds what HarmonyDB cannot store.</exception>
    public static EtcdSnapshotDetails Import(
        Stream file,
        string storePath,
        Disk disk,
        Guid storeId,
        Action<double>? progress,
        CancellationToken cancellationToken)
    {
        var snapshot = new EtcdSnapshot(file, progress, cancellationToken);
        using Store store = Store.Open(storePath, new StoreOptions
        {
            Disk = disk,
            StoreId = storeId,
            MaxKeyBytes = StoreLimits.MaxKeyBytes,
            MaxDirtyBytes = StoreMemoryBytes,
            MaximumUnwrittenBytes = StoreMemoryBytes,
        });
        snapshot.WriteTo(store);
        store.Checkpoint();
        return snapshot._details;
    }

    private static T Parse<T>(MessageParser<T> parser, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, string bucket)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(value);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"the record {Hex(key)} of the bucket \"{bucket}\" is invalid protobuf", e);
        }
    }

    private static HistoryKey ParseRevision(ReadOnlySpan<byte> stored) =>
        stored.Length == RevisionBytes && stored[8] == '_'
        && BinaryPrimitives.ReadInt64BigEndian(stored) is >= 0 and <= MaxRevision and long revision
        && BinaryPrimitives.ReadInt64BigEndian(stored[9..]) is >= 0 and <= int.MaxValue and long subRevision
            ? new HistoryKey(revision, (uint)subRevision)
            : throw new InvalidDataException($"{Hex(stored)} is stored where a revision is expected");

    private static string Hex(ReadOnlySpan<byte> bytes) =>
        Convert.ToHexStringLower(bytes[..Math.Min(bytes.Length, KeyBytesShown)]);

    private static string Text(ByteString key) => key.Length > KeyBytesShown
        ? $"\"{Encoding.UTF8.GetString(key.Span[..KeyBytesShown])}...\""
        : $"\"{key.ToStringUtf8()}\"";

    private void WriteTo(Store store)
    {
        // A scheduled compaction that was not finished counts as done; the import removes what it left.
        long compacted = 0;
        bool hasMeta = Read("meta", (key, value) =>
        {
            if (key.SequenceEqual("scheduledCompactRev"u8) || key.SequenceEqual("finishedCompactRev"u8))
            {
                compacted = Math.Max(compacted, ParseRevision(value).Revision);
            }
        });
        var auth = new EtcdAuth();
        Read("auth", auth.AddSetting);
        Read("authUsers", (key, value) => auth.AddUser(key, Parse(EtcdUser.Parser, key, value, "authUsers")));
        Read("authRoles", (key, value) => auth.AddRole(key, Parse(EtcdRole.Parser, key, value, "authRoles")));
        _details = new EtcdSnapshotDetails
        {
            CompactedRevision = compacted,
            IsAuthEnabled = auth.IsEnabled,
            Users = auth.Users.Count,
            Roles = auth.Roles.Count,
        };

        using (var import = new KeyspaceImport(store, compacted))
        {
            Read("lease", (key, value) => AddLease(import, key, value));
            if (!hasMeta || !Read("key", (key, value) => AddChange(import, key, value)))
            {
                throw new InvalidDataException("it is a bbolt database without etcd's buckets \"key\" and \"meta\"");
            }

            import.Finish();
        }

        auth.WriteTo(store);
    }

    private bool Read(string bucket, BoltFile.Visitor visit) => _file.Read(bucket, (key, value) =>
    {
        _cancellationToken.ThrowIfCancellationRequested();
        if (_records++ % RecordsPerReport == 0)
        {
            _progress?.Invoke(_file.Progress);
        }

        visit(key, value);
    });

    private void AddLease(KeyspaceImport import, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        EtcdLease lease = Parse(EtcdLease.Parser, key, value, "lease");
        if (key.Length != sizeof(long) || BinaryPrimitives.ReadInt64BigEndian(key) != lease.Id || lease.Id == 0
            || lease.TimeToLive is <= 0 or > KeyspaceLayout.LeaseSecondsMax)
        {
            throw new InvalidDataException(
                $"the lease {Hex(key)} has the id {lease.Id:x} and a TTL of {lease.TimeToLive} s");
        }

        import.AddLease(lease.Id, lease.TimeToLive, Math.Max(0, lease.Remaining));
        _details = _details with { Leases = _details.Leases + 1 };
    }

    private void AddChange(KeyspaceImport import, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        bool isDelete = key.Length == RevisionBytes + 1 && key[^1] == 't';
        HistoryKey at = ParseRevision(isDelete ? key[..^1] : key);
        if (!(at > import.Last))
        {
            throw new InvalidDataException(
                $"it has a second change at revision {at.Revision}, or one before the first write");
        }

        // etcdutl's --bump-revision leaves a record without a key.
        if (value.IsEmpty && !isDelete)
        {
            import.Skip(at);
            return;
        }

        EtcdKeyValue change = Parse(EtcdKeyValue.Parser, key, value, "key");
        if (change.Key.Length is 0 or > KeyspaceLayout.KeyBytesMax)
        {
            throw new InvalidDataException(
                $"the key {Text(change.Key)} at revision {at.Revision} has {change.Key.Length} bytes, and HarmonyDB "
                + $"stores keys of 1 to {KeyspaceLayout.KeyBytesMax}. "
                + "Delete it in etcd, compact, and save a new snapshot");
        }

        if (isDelete)
        {
            if (!import.TryDelete(at, change.Key.Span))
            {
                throw new InvalidDataException(
                    $"revision {at.Revision} deletes the key {Text(change.Key)}, which does not exist");
            }

            return;
        }

        if (change.ModRevision != at.Revision || change.CreateRevision <= KeyspaceLayout.FirstRevision
            || change.CreateRevision > at.Revision || change.Version is < 1 or > MaxRevision)
        {
            throw new InvalidDataException(
                $"the key {Text(change.Key)} at revision {at.Revision} has create revision {change.CreateRevision}, "
                + $"mod revision {change.ModRevision} and version {change.Version}");
        }

        import.Put(
            change.Key.Span,
            new KeyRecord(
                change.CreateRevision, at.Revision, change.Version, change.Lease, change.Value.Span, at.SubRevision));
        if (change.Value.Length > _details.LargestValueBytes)
        {
            _details = _details with { LargestValueBytes = change.Value.Length };
        }
    }
}
