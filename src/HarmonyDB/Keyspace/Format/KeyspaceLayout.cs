using System.Buffers.Binary;

namespace HarmonyDB.Keyspace;

/// <summary>Where the keyspace keeps things in the store: tree names, keys and field widths. Part of the file format.</summary>
internal static class KeyspaceLayout
{
    /// <summary>The format in the state record at cluster version 1. Each later version has the next format.</summary>
    public const uint FirstFormat = 4;

    /// <summary>The format at the newest cluster version.</summary>
    public const uint NewestFormat = FirstFormat + Messages.ClusterVersion.Newest - 1;

    /// <summary>Tree of the latest version of each key: user key to <see cref="SkipPointers"/> and <see cref="KeyRecord"/>. A read is one descent in it.</summary>
    public static ReadOnlySpan<byte> LatestTree => "latest"u8;

    /// <summary>Tree with the state record, written in every commit beside the data it describes.</summary>
    public static ReadOnlySpan<byte> SystemTree => "system"u8;

    /// <summary>Tree of the leases: id, 8 bytes, big-endian, to <see cref="LeaseRecord"/>.</summary>
    public static ReadOnlySpan<byte> LeasesTree => "leases"u8;

    /// <summary>Tree of the keys attached to leases: id of the lease as in <see cref="LeasesTree"/>, then the key, to nothing.</summary>
    public static ReadOnlySpan<byte> LeaseKeysTree => "lease-keys"u8;

    /// <summary>Tree of the events, in order of time: <see cref="HistoryKey"/> to <see cref="EventRecord"/>.</summary>
    public static ReadOnlySpan<byte> HistoryTree => "history"u8;

    /// <summary>Tree of the keys that are not there any more and whose last change is in <see cref="HistoryTree"/>: user key to when it was deleted (<see cref="Predecessor"/>).</summary>
    public static ReadOnlySpan<byte> DeletedTree => "deleted"u8;

    /// <summary>Tree of the sessions: id, 8 bytes, big-endian, to <see cref="SessionRecord"/>.</summary>
    public static ReadOnlySpan<byte> SessionsTree => "sessions"u8;

    /// <summary>
    /// Tree of the answers that sessions may ask for again: id of the session, sequence of the first answer, both 8
    /// bytes, big-endian, to <see cref="CachedResults"/>.
    /// </summary>
    public static ReadOnlySpan<byte> SessionAnswersTree => "session-answers"u8;

    /// <summary>Length of a session's id in the keys of <see cref="SessionsTree"/> and <see cref="SessionAnswersTree"/>.</summary>
    public const int SessionIdBytes = sizeof(ulong);

    /// <summary>Most sessions: one more ends the one that was used least lately. A constant, so that it is the same on every node.</summary>
    public const int SessionsMax = 1024;

    /// <summary>Most sessions that one command ends because they are old.</summary>
    public const int SessionsExpiredPerCommand = 16;

    /// <summary>Most bytes of answers that a session keeps; beyond it lets go of the oldest.</summary>
    public const int SessionAnswerBytesMax = 1 << 20;

    /// <summary>The largest answer that is kept whole, in bytes; of a larger one it is kept that the command was carried out, and at which revision.</summary>
    public const int KeptAnswerBytesMax = 64 << 10;

    /// <summary>
    /// Most memory that the answer to a command takes, and those to all commands of one entry, in bytes; what is beyond is left out. A constant, so that members agree on the answers that
    /// sessions keep.
    /// </summary>
    public const long AnswerBytesMax = 64 << 20;

    /// <summary>What each command of an entry has room for at least, in bytes, however large the answers to the others are.</summary>
    public const long SmallAnswerBytes = 16 << 10;

    /// <summary>
    /// Longest key that can be stored, in bytes. The store takes more, as <see cref="LeaseKeysTree"/> needs.
    /// </summary>
    public const int KeyBytesMax = 32 << 10;

    /// <summary>Length of a lease's id in the keys of <see cref="LeasesTree"/> and <see cref="LeaseKeysTree"/>.</summary>
    public const int LeaseIdBytes = sizeof(long);

    /// <summary>Longest time to live of a lease in seconds, as in etcd: some 285 years.</summary>
    public const long LeaseSecondsMax = 9_000_000_000;

    /// <summary>Sets <see cref="LeasesTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong LeasesHashPart = 1;

    /// <summary>Sets <see cref="LeaseKeysTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong LeaseKeysHashPart = 2;

    /// <summary>Sets <see cref="SessionsTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong SessionsHashPart = 3;

    /// <summary>Sets <see cref="SessionAnswersTree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong SessionAnswersHashPart = 4;

    /// <summary>The revision of a keyspace to which nothing was ever written, as in etcd.</summary>
    public const long FirstRevision = 1;

    /// <summary>The key of the state record in <see cref="SystemTree"/>.</summary>
    public static ReadOnlySpan<byte> StateKey => "keyspace"u8;

    /// <summary>The key of the <see cref="ConfigurationRecord"/> in <see cref="SystemTree"/>.</summary>
    public static ReadOnlySpan<byte> ConfigurationKey => "configuration"u8;

    /// <summary>Writes the id of a lease as it stands in keys.</summary>
    public static void WriteLeaseId(Span<byte> destination, long lease) => BinaryPrimitives.WriteInt64BigEndian(destination, lease);

    /// <summary>Reads the id of a lease from the head of a key.</summary>
    /// <exception cref="KeyspaceCorruptException">The key is too short to have one.</exception>
    public static long ReadLeaseId(ReadOnlySpan<byte> key) => key.Length >= LeaseIdBytes
        ? BinaryPrimitives.ReadInt64BigEndian(key)
        : throw new KeyspaceCorruptException($"A lease has an id of {key.Length} bytes instead of {LeaseIdBytes}.");
}
