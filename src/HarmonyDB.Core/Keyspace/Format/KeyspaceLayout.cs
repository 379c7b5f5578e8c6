using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Where the keyspace keeps things in the store: tree names, keys and field widths. Part of the file format.
/// </summary>
internal static class KeyspaceLayout
{
    /// <summary>The format in the state record at cluster version 1. Each later version has the next format.</summary>
    public const uint FirstFormat = 4;

    /// <summary>The format at the newest cluster version.</summary>
    public const uint NewestFormat = FirstFormat + Messages.ClusterVersion.Newest - 1;

    /// <summary>
    /// Tree of the latest version of each key: user key to <see cref="SkipPointers"/> and <see cref="KeyRecord"/>. A
    /// read is one descent in it.
    /// </summary>
    public static ReadOnlySpan<byte> LatestTree => "latest"u8;

    /// <summary>Tree with the state record, written in every commit beside the data it describes.</summary>
    public static ReadOnlySpan<byte> SystemTree => "system"u8;

    /// <summary>Tree of the leases: id, 8 bytes, big-endian, to <see cref="LeaseRecord"/>.</summary>
    public static ReadOnlySpan<byte> LeasesTree => "leases"u8;

    /// <summary>
    /// Tree of the keys attached to leases: id of the lease as in <see cref="LeasesTree"/>, then the key, to an empty
    /// value.
    /// </summary>
    public static ReadOnlySpan<byte> LeaseKeysTree => "lease-keys"u8;

    /// <summary>Tree of the events, in order of time: <see cref="HistoryKey"/> to <see cref="EventRecord"/>.</summary>
    public static ReadOnlySpan<byte> HistoryTree => "history"u8;

    /// <summary>
    /// Tree of the deleted keys whose last change is in <see cref="HistoryTree"/>: user key to the position of its
    /// deletion (<see cref="Predecessor"/>).
    /// </summary>
    public static ReadOnlySpan<byte> DeletedTree => "deleted"u8;

    /// <summary>Tree of the sessions: id, 8 bytes, big-endian, to <see cref="SessionRecord"/>.</summary>
    public static ReadOnlySpan<byte> SessionsTree => "sessions"u8;

    /// <summary>
    /// Tree of the results cached for session retries: the session's id and the first result's sequence, both 8 bytes,
    /// big-endian, to <see cref="CachedResults"/>.
    /// </summary>
    public static ReadOnlySpan<byte> SessionResultsTree => "session-answers"u8;

    /// <summary>
    /// Length of a session's id in the keys of <see cref="SessionsTree"/> and <see cref="SessionResultsTree"/>.
    /// </summary>
    public const int SessionIdBytes = sizeof(ulong);

    /// <summary>
    /// The most sessions of nodes; a further one evicts the least recently used. A constant, so that it is the same on
    /// every node.
    /// </summary>
    public const int SessionsMax = 1024;

    /// <summary>The most sessions of network clients, beside those of nodes.</summary>
    public const int MaxClientSessions = 4096;

    /// <summary>The most sessions that one command expires.</summary>
    public const int SessionsExpiredPerCommand = 16;

    /// <summary>The most bytes of results that a session caches; beyond that it evicts the oldest.</summary>
    public const int MaxSessionResultBytes = 1 << 20;

    /// <summary>
    /// The largest result that is cached whole, in bytes. For a larger one, only the fact and the revision of its
    /// execution are cached.
    /// </summary>
    public const int MaxCachedResultBytes = 64 << 10;

    /// <summary>
    /// The most memory, in bytes, for the result of a command, and for all results of one entry. The excess is omitted.
    /// A constant, so that members agree on the results that sessions cache.
    /// </summary>
    public const long MaxResultBytes = 64 << 20;

    /// <summary>
    /// The minimum result budget of each command of an entry, in bytes, however large the other results are.
    /// </summary>
    public const long SmallAnswerBytes = 16 << 10;

    /// <summary>
    /// Longest key that can be stored, in bytes. The store allows longer keys, as <see cref="LeaseKeysTree"/> needs.
    /// </summary>
    public const int KeyBytesMax = 32 << 10;

    /// <summary>
    /// Length of a lease's id in the keys of <see cref="LeasesTree"/> and <see cref="LeaseKeysTree"/>.
    /// </summary>
    public const int LeaseIdBytes = sizeof(long);

    /// <summary>Longest time to live of a lease in seconds, as in etcd: some 285 years.</summary>
    public const long LeaseSecondsMax = 9_000_000_000;

    /// <summary>Sets <see cref="LeasesTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong LeasesHashPart = 1;

    /// <summary>Sets <see cref="LeaseKeysTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong LeaseKeysHashPart = 2;

    /// <summary>Sets <see cref="SessionsTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong SessionsHashPart = 3;

    /// <summary>Sets <see cref="SessionResultsTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong SessionResultsHashPart = 4;

    /// <summary>The revision of a keyspace to which nothing was ever written, as in etcd.</summary>
    public const long FirstRevision = 1;

    /// <summary>The key of the state record in <see cref="SystemTree"/>.</summary>
    public static ReadOnlySpan<byte> StateKey => "keyspace"u8;

    /// <summary>The key of the <see cref="ConfigurationRecord"/> in <see cref="SystemTree"/>.</summary>
    public static ReadOnlySpan<byte> ConfigurationKey => "configuration"u8;

    /// <summary>Writes the id of a lease in its key form.</summary>
    public static void WriteLeaseId(Span<byte> destination, long lease) =>
        BinaryPrimitives.WriteInt64BigEndian(destination, lease);

    /// <summary>Reads the id of a lease from the head of a key.</summary>
    /// <exception cref="KeyspaceCorruptException">The key is too short to have one.</exception>
    public static long ReadLeaseId(ReadOnlySpan<byte> key) => key.Length >= LeaseIdBytes
        ? BinaryPrimitives.ReadInt64BigEndian(key)
        : throw new KeyspaceCorruptException($"A lease has an id of {key.Length} bytes instead of {LeaseIdBytes}.");
}
