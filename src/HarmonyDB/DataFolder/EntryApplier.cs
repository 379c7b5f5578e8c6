using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Watches;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Executes a <see cref="Replica"/>'s apply effects: batches committed entries and applies them in few transactions.
/// StorageActor and the simulator both run this class, and decide when to apply and when to checkpoint.
/// </summary>
/// <remarks>
/// Use it only on the store writer's thread. After an exception the node stops, since a partial apply must not be
/// served. A full disk is different: nothing was applied, and all entries still wait.
/// </remarks>
internal sealed class EntryApplier
{
    // Counts entries and results, which are held until the whole transaction is applied.
    private const long TransactionBytesMaximum = 8 << 20;

    private readonly KeyspaceStateMachine _keyspace;
    private readonly Action? _beforeCompaction;
    private readonly Queue<(Entry Entry, bool IsResultAwaited)> _waiting = new();

    /// <summary>Creates an applier over a keyspace, which the caller still owns.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="beforeCompaction">
    /// Called before a compaction, while readers can still see everything that it will remove. May be null.
    /// </param>
    public EntryApplier(KeyspaceStateMachine keyspace, Action? beforeCompaction = null)
    {
        _keyspace = keyspace;
        _beforeCompaction = beforeCompaction;
    }

    /// <summary>Whether entries wait to be applied.</summary>
    public bool AnyWaiting => _waiting.Count > 0;

    /// <summary>Notified of changes in the event streams after each commit.</summary>
    public StreamSignals? Signals { get; init; }

    /// <summary>Learns of logins, and of changes of users and roles.</summary>
    public IAuthObserver? AuthObserver { get; init; }

    /// <summary>Adds entries, in the order of the log.</summary>
    public void Add(ApplyEffect apply)
    {
        for (int i = 0; i < apply.Entries.Count; i++)
        {
            _waiting.Enqueue((apply.Entries[i], apply.AreResultsAwaited));
        }
    }

    /// <summary>Applies what waits, up to the bound on one transaction, with deferred durability.</summary>
    /// <param name="bytes">Size of what was applied.</param>
    /// <returns>The argument for <see cref="Replica.Applied"/>.</returns>
    /// <exception cref="HarmonyDB.Storage.Files.DiskFullException">
    /// The store cannot grow. Try again when there is space.
    /// </exception>
    public List<AppliedEntry> ApplyWaiting(out long bytes)
    {
        var applied = new List<AppliedEntry>(_waiting.Count);
        bytes = 0;
        using ApplyBatch batch = _keyspace.BeginApply();
        foreach ((Entry entry, bool isResultAwaited) in _waiting)
        {
            if (bytes + batch.AnswerBytes >= TransactionBytesMaximum || batch.HasReadEnough)
            {
                break;
            }

            int changesBefore = batch.LeaseChanges.Count;
            int reportsBefore = batch.HashReports.Count;
            batch.AreResultsAwaited = isResultAwaited;
            if (!TryApply(batch, entry, out IReadOnlyList<CommandResult> results))
            {
                break;
            }

            bytes += entry.Payload.Length;
            var result = new AppliedEntry(entry.Index, entry.Term, results);
            int changes = batch.LeaseChanges.Count - changesBefore;
            int reports = batch.HashReports.Count - reportsBefore;
            applied.Add(changes + reports == 0 ? result : result with
            {
                LeaseChanges = batch.LeaseChanges.GetRange(changesBefore, changes),
                HashReports = batch.HashReports.GetRange(reportsBefore, reports),
            });
        }

        if (batch.Compacts)
        {
            _beforeCompaction?.Invoke();
        }

        if (AuthObserver is { } observer)
        {
            batch.Logins?.ForEach(observer.LoggedIn);
        }

        AuthState authBefore = _keyspace.Auth;
        batch.Commit();
        if (!ReferenceEquals(authBefore, _keyspace.Auth))
        {
            AuthObserver?.Changed();
        }

        if (batch.StreamTopics is { } topics)
        {
            Signals?.Raise(topics);
        }
        for (int i = 0; i < applied.Count; i++)
        {
            _waiting.Dequeue();
        }

        return applied;
    }

    private static bool TryApply(ApplyBatch batch, Entry entry, out IReadOnlyList<CommandResult> results)
    {
        if (entry.Kind == EntryKind.Command)
        {
            return batch.TryApply(entry.Index.Value, entry.Payload, out results);
        }

        results = [];
        if (entry.Kind == EntryKind.Configuration)
        {
            batch.ApplyConfiguration(entry.Index.Value, entry.Payload.Span);
        }
        else
        {
            batch.Skip(entry.Index.Value);
        }

        return true;
    }
}
