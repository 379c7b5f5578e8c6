using Google.Protobuf.Collections;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Several log entries applied in one store transaction. Each node groups entries as it likes, and the grouping shows
/// in neither state nor results.
/// </summary>
/// <remarks>
/// For one thread. After an exception only <see cref="Dispose"/> may be called, and nothing of the batch is kept.
/// </remarks>
internal sealed class ApplyBatch : IDisposable
{
    private readonly KeyspaceStateMachine _stateMachine;
    private readonly WriteTransaction _transaction;
    private readonly KeyspaceWriter _writer;
    private readonly AlarmWriter _alarms;
    private readonly AuthWriter _auth;
    private readonly CommandApplier _commands;
    private ulong _appliedIndex;
    private BatchState _state;

    internal ApplyBatch(KeyspaceStateMachine stateMachine, WriteTransaction transaction)
    {
        _stateMachine = stateMachine;
        _transaction = transaction;
        _appliedIndex = stateMachine.AppliedIndex;
        _alarms = new AlarmWriter(transaction, stateMachine.Alarms);
        _auth = new AuthWriter(transaction, stateMachine.Auth);
        _writer = new KeyspaceWriter(transaction, stateMachine.State, stateMachine.PageBytes)
        {
            Alarms = _alarms,
            Auth = _auth,
        };
        _commands = new CommandApplier(stateMachine, transaction, _writer, _alarms, _auth);
    }

    private enum BatchState
    {
        Open,
        Failed,
        Committed,
        Disposed,
    }

    /// <summary>Hash of the content as of the last entry applied, committed or not.</summary>
    public StateHash StateHash => _writer.State.Hash;

    /// <summary>The lease changes of the entries so far, in order.</summary>
    public List<LeaseChange> LeaseChanges => _writer.LeaseChanges;

    /// <summary>The topics of the event streams that the entries so far have added to; null for none.</summary>
    public HashSet<ulong>? StreamTopics => _writer.Streams?.Topics;

    /// <summary>The logins that the entries so far have accepted; null for none.</summary>
    public List<Login>? Logins => _auth.Logins;

    /// <inheritdoc cref="CommandApplier.HashReports"/>
    public List<StateHashReport> HashReports => _commands.HashReports;

    /// <inheritdoc cref="CommandApplier.AreResultsAwaited"/>
    public bool AreResultsAwaited
    {
        get => _commands.AreResultsAwaited;
        set => _commands.AreResultsAwaited = value;
    }

    /// <inheritdoc cref="CommandApplier.SkipsReads"/>
    public bool SkipsReads
    {
        get => _commands.SkipsReads;
        set => _commands.SkipsReads = value;
    }

    /// <inheritdoc cref="CommandApplier.AnswerBytes"/>
    public long AnswerBytes => _commands.AnswerBytes;

    /// <inheritdoc cref="ReadBudget.IsSpent"/>
    public bool HasReadEnough => _writer.Reads.IsSpent;

    /// <summary>Whether an entry compacts the history. Readers see all of it until <see cref="Commit"/>.</summary>
    public bool Compacts { get; private set; }

    /// <summary>
    /// Applies an entry, unless it is a compaction and not the first of its batch: that could remove history that no
    /// reader of the store has been able to see.
    /// </summary>
    /// <param name="index">As in <see cref="Apply"/>.</param>
    /// <param name="payload">As in <see cref="Apply"/>.</param>
    /// <param name="results">As <see cref="Apply"/> returns them.</param>
    /// <returns>False if nothing was done: commit the batch, and begin another one with this entry.</returns>
    /// <inheritdoc cref="Apply" path="/exception"/>
    public bool TryApply(ulong index, ReadOnlyMemory<byte> payload, out IReadOnlyList<CommandResult> results)
    {
        results = [];
        if (!TryBegin(index))
        {
            return true;
        }

        if (_commands.TryApplyInPlace(index, payload.Span) is { } plain)
        {
            results = End(index, plain);
            return true;
        }

        IReadOnlyList<Command> commands = Decode(index, payload);
        if (HasCompaction(commands))
        {
            if (_appliedIndex != _stateMachine.AppliedIndex)
            {
                _state = BatchState.Open;
                return false;
            }

            Compacts = true;
        }

        results = End(index, _commands.Apply(index, commands));
        return true;
    }

    /// <summary>Applies an entry.</summary>
    /// <param name="index">Its index in the log: the next one, or one that was applied before.</param>
    /// <param name="payload">The entry's data, a <see cref="CommandBatch"/>. Not kept.</param>
    /// <returns>The result of each command, in order; none if the entry was applied before, as in a replay.</returns>
    /// <exception cref="ArgumentOutOfRangeException">An entry before this one is missing.</exception>
    /// <exception cref="KeyspaceCorruptException">
    /// This version cannot read all of the entry, or it has a command that no node would propose.
    /// </exception>
    public IReadOnlyList<CommandResult> Apply(ulong index, ReadOnlyMemory<byte> payload) => !TryBegin(index)
        ? []
        : End(index, _commands.TryApplyInPlace(index, payload.Span)
            ?? _commands.Apply(index, Decode(index, payload)));

    /// <summary>Stores an entry's configuration, so that the store names the members at its applied index.</summary>
    /// <param name="index">As in <see cref="Apply"/>.</param>
    /// <param name="payload">The entry's data, opaque here. Not kept.</param>
    /// <exception cref="ArgumentOutOfRangeException">An entry before this one is missing.</exception>
    public void ApplyConfiguration(ulong index, ReadOnlySpan<byte> payload)
    {
        if (TryBegin(index))
        {
            _writer.WriteConfiguration(index, payload);
            End(index, []);
        }
    }

    /// <summary>
    /// Skips revisions when a new cluster is made, in the batch of its first configuration. No log entry does this.
    /// </summary>
    /// <param name="count">How many.</param>
    /// <param name="compacts">Whether to compact the history up to the new revision.</param>
    public void RaiseRevision(long count, bool compacts)
    {
        ThrowIfNotOpen();
        _writer.RaiseRevision(count);
        if (compacts)
        {
            _writer.Compact(_writer.Revision);
        }
    }

    /// <summary>
    /// Moves positions and session ids beyond those of the old cluster when a new one is made, in the batch of its
    /// first configuration. No log entry does this.
    /// </summary>
    public void BeginCluster(ulong clusterId)
    {
        ThrowIfNotOpen();
        _commands.Streams.BeginCluster(clusterId);
    }

    /// <summary>
    /// Writes users and roles when a new cluster is made. The batch must apply a configuration of cluster version 2 or
    /// later, or follow one that did.
    /// </summary>
    public void ImportAuth(
        bool isEnabled,
        ulong revision,
        IEnumerable<(string Name, StoredUser User)> users,
        IEnumerable<(string Name, StoredRole Role)> roles)
    {
        ThrowIfNotOpen();
        _state = BatchState.Failed;
        _auth.Import(isEnabled, revision, users, roles);
        _state = BatchState.Open;
    }

    /// <summary>Moves the applied index past an entry without commands, such as a leader's first one.</summary>
    /// <param name="index">As in <see cref="Apply"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">An entry before this one is missing.</exception>
    public void Skip(ulong index)
    {
        if (TryBegin(index))
        {
            End(index, []);
        }
    }

    /// <summary>
    /// Makes the batch visible to readers: data, revision and applied index together (R51). It is durable after the
    /// store's next checkpoint; until then the log has the entries. After an exception the state is as before.
    /// </summary>
    public void Commit()
    {
        ThrowIfNotOpen();
        _state = BatchState.Failed;
        if (_appliedIndex != _stateMachine.AppliedIndex)
        {
            _writer.WriteState();
            _transaction.Mark = _appliedIndex;
            _stateMachine.VisibleAuth = _auth.State;
            _stateMachine.DeferredIndex.Committing(_appliedIndex);

            // After a crash, reads are served before the log is replayed, and must not get old permissions back.
            bool changesRights = _auth.State.IsEnabled && !ReferenceEquals(_auth.State, _stateMachine.Auth);
            _transaction.Commit(changesRights ? Durability.Flushed : Durability.Deferred);
            _stateMachine.Committed(_appliedIndex, _writer.State, _alarms.Alarms, _auth.State);
        }

        _state = BatchState.Committed;
    }

    /// <summary>Ends the batch; without a <see cref="Commit"/> before, nothing of it happened.</summary>
    public void Dispose()
    {
        if (_state != BatchState.Disposed)
        {
            _state = BatchState.Disposed;
            _transaction.Dispose();
        }
    }

    private static bool HasCompaction(IReadOnlyList<Command> commands)
    {
        for (int i = 0; i < commands.Count; i++)
        {
            if (commands[i].Compact is { SweepOnly: false })
            {
                return true;
            }
        }

        return false;
    }

    private RepeatedField<Command> Decode(ulong index, ReadOnlyMemory<byte> entry) =>
        CommandBatchDecoder.Decode(index, entry, _writer.ClusterVersion).Commands;

    // The batch counts as failed until the entry ends: an entry applied in part must never be committed.
    private bool TryBegin(ulong index)
    {
        ThrowIfNotOpen();
        if (index <= _appliedIndex)
        {
            return false;
        }

        _state = BatchState.Failed;
        if (index != _appliedIndex + 1)
        {
            throw new ArgumentOutOfRangeException(
                nameof(index), index, $"The last applied entry is {_appliedIndex}: entries in between are missing.");
        }

        return true;
    }

    private CommandResult[] End(ulong index, CommandResult[] results)
    {
        _appliedIndex = index;
        _state = BatchState.Open;
        return results;
    }

    private void ThrowIfNotOpen()
    {
        ObjectDisposedException.ThrowIf(_state == BatchState.Disposed, this);
        if (_state != BatchState.Open)
        {
            throw new InvalidOperationException("The batch accepts no more entries: it is "
                + $"{(_state == BatchState.Failed ? "broken" : "committed")}.");
        }
    }
}
