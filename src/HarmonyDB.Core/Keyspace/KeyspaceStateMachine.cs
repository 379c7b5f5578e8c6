using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The replicated state: etcd's key space over the store. The same entries in the same order give the same state and
/// the same results on every node, however they are batched: it has no clock, no randomness, no setting and no I/O but
/// the store's transactions.
/// </summary>
/// <remarks>
/// Applying is for one thread at a time; <see cref="AppliedIndex"/> and <see cref="Revision"/> may be read from any.
/// </remarks>
internal sealed class KeyspaceStateMachine
{
    private readonly Store _store;
    private ulong _appliedIndex;
    private long _revision;
    private int _clusterVersion;
    private KeyspaceState _state;
    private AlarmSet _alarms;
    private AuthState _visibleAuth;
    private DeferredIndex _deferredIndex;
    private bool _hasUncommittedEntries;

    /// <summary>Resumes from the store's state.</summary>
    /// <param name="store">The store. The caller still owns it, and it must outlive this object.</param>
    /// <exception cref="KeyspaceCorruptException">
    /// The store holds another layout, or its state record is missing or corrupt.
    /// </exception>
    public KeyspaceStateMachine(Store store)
    {
        ArgumentNullException.ThrowIfNull(store);
        _store = store;
        using var read = store.BeginRead();
        _appliedIndex = read.Mark;
        _state = KeyspaceReader.State(read);

        // Release 0.1.0 stores a configuration of a later version without changing the format.
        _clusterVersion = Math.Max(
            _state.ClusterVersion, ConfigurationRecord.ClusterVersionOf(KeyspaceReader.Configuration(read).Payload));
        _state = _state with { ClusterVersion = _clusterVersion };
        _revision = _state.Revision;
        _alarms = AlarmSet.Read(read);
        Auth = _visibleAuth = AuthState.Read(read);
        _deferredIndex = new DeferredIndex(read);
    }

    /// <summary>
    /// Index of the last log entry that the state reflects: the mark of the store's newest committed transaction; 0 for
    /// none.
    /// </summary>
    public ulong AppliedIndex => Volatile.Read(ref _appliedIndex);

    /// <summary>
    /// The revision, as in etcd: 1 for a new keyspace, one more for each command that wrote something.
    /// </summary>
    public long Revision => Volatile.Read(ref _revision);

    /// <summary>The cluster version at <see cref="AppliedIndex"/>. May be read from any thread.</summary>
    public int ClusterVersion => Volatile.Read(ref _clusterVersion);

    /// <summary>The page size of the store.</summary>
    public int PageBytes => _store.PageSizeBytes;

    /// <summary>The alarms at <see cref="AppliedIndex"/>. May be read from any thread.</summary>
    public AlarmSet Alarms => Volatile.Read(ref _alarms);

    /// <summary>The part of the streams' index that is in memory. May be read from any thread.</summary>
    public DeferredIndex DeferredIndex => Volatile.Read(ref _deferredIndex);

    /// <summary>The users and roles at <see cref="AppliedIndex"/>. For the applying thread.</summary>
    public AuthState Auth { get; private set; }

    /// <summary>
    /// The users and roles for any thread. Set before a batch commits, so it is never older than a snapshot of the
    /// store.
    /// </summary>
    public AuthState VisibleAuth
    {
        get => Volatile.Read(ref _visibleAuth);
        internal set => Volatile.Write(ref _visibleAuth, value);
    }

    /// <summary>
    /// Hash of the content at <see cref="AppliedIndex"/>: equal on all replicas at equal indexes. For the applying
    /// thread.
    /// </summary>
    public StateHash StateHash => _state.Hash;

    /// <summary>
    /// The keyspace's state at <see cref="AppliedIndex"/>. For the applying thread; others read it from a snapshot.
    /// </summary>
    public KeyspaceState State => _state;

    /// <summary>
    /// The newest configuration in the state: the index of its log entry and the entry's payload; index 0 when there is
    /// none yet.
    /// </summary>
    /// <exception cref="KeyspaceCorruptException">The record is corrupt.</exception>
    public (ulong Index, byte[] Payload) Configuration
    {
        get
        {
            using var read = _store.BeginRead();
            return KeyspaceReader.Configuration(read);
        }
    }

    /// <summary>
    /// Begins to apply entries in one store transaction. Nothing of it is seen by readers before
    /// <see cref="ApplyBatch.Commit"/>.
    /// </summary>
    /// <returns>The batch, owned by the caller. Only one can be open at a time: it is the store's writer.</returns>
    public ApplyBatch BeginApply()
    {
        if (_hasUncommittedEntries)
        {
            using ReadTransaction read = _store.BeginRead();
            Volatile.Write(ref _deferredIndex, new DeferredIndex(read));
            _hasUncommittedEntries = false;
        }

        return new ApplyBatch(this, _store.BeginWrite());
    }

    /// <summary>The deferred index, for a batch to change. It is built again unless that batch commits.</summary>
    internal DeferredIndex ChangeDeferredIndex()
    {
        _hasUncommittedEntries = true;
        return _deferredIndex;
    }

    /// <summary>
    /// Called by the batch once its transaction is committed; before that nothing here changes, so that a failed commit
    /// can be repeated.
    /// </summary>
    internal void Committed(ulong appliedIndex, KeyspaceState state, AlarmSet alarms, AuthState auth)
    {
        _state = state;
        Auth = auth;
        _hasUncommittedEntries = false;
        _deferredIndex.Committed();
        Volatile.Write(ref _alarms, alarms);
        Volatile.Write(ref _clusterVersion, state.ClusterVersion);
        Volatile.Write(ref _revision, state.Revision);
        Volatile.Write(ref _appliedIndex, appliedIndex);
    }
}
