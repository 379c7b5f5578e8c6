using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Watches;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Carries out what a <see cref="Replica"/> wants applied: gathers committed entries and applies them in few transactions.
/// StorageActor and the simulator run this same class; when to apply and when to make the store durable is theirs.
/// </summary>
/// <remarks>
/// For the store writer's one thread. After an exception the node stops: half an apply must not be served. A full disk is the exception to that: nothing
/// was applied then, all of it still waits.
/// </remarks>
internal sealed class EntryApplier
{
    // Of entries and of answers, which are held until all of the transaction is applied.
    private const long TransactionBytesMaximum = 8 << 20;

    private readonly KeyspaceStateMachine _keyspace;
    private readonly Action? _beforeCompaction;
    private readonly Queue<(Entry Entry, bool IsAnswerAwaited)> _waiting = new();

    /// <summary>Creates it over a keyspace, which stays its owner's.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="beforeCompaction">Called while readers of the store can still see all that a compaction is about to take away. Null for nobody.</param>
    public EntryApplier(KeyspaceStateMachine keyspace, Action? beforeCompaction = null)
    {
        _keyspace = keyspace;
        _beforeCompaction = beforeCompaction;
    }

    /// <summary>Whether entries wait to be applied.</summary>
    public bool AnyWaiting => _waiting.Count > 0;

    /// <summary>Is told what is new in the event streams, after each commit.</summary>
    public StreamSignals? Signals { get; init; }

    /// <summary>Learns of logins, and of changes of users and roles.</summary>
    public IAuthObserver? AuthObserver { get; init; }

    /// <summary>Adds entries, in the order of the log.</summary>
    public void Add(ApplyEffect apply)
    {
        for (int i = 0; i < apply.Entries.Count; i++)
        {
            _waiting.Enqueue((apply.Entries[i], apply.AreAnswersAwaited));
        }
    }

    /// <summary>Applies what waits, up to the bound on one transaction, with deferred durability.</summary>
    /// <param name="bytes">Size of what was applied.</param>
    /// <returns>What <see cref="Replica.Applied"/> is to be told.</returns>
    /// <exception cref="HarmonyDB.Storage.Files.DiskFullException">The store cannot grow. Try again when there is space.</exception>
    public List<AppliedEntry> ApplyWaiting(out long bytes)
    {
        var applied = new List<AppliedEntry>(_waiting.Count);
        bytes = 0;
        using ApplyBatch batch = _keyspace.BeginApply();
        foreach ((Entry entry, bool isAnswerAwaited) in _waiting)
        {
            if (bytes + batch.AnswerBytes >= TransactionBytesMaximum)
            {
                break;
            }

            int changesBefore = batch.LeaseChanges.Count;
            int reportsBefore = batch.HashReports.Count;
            batch.AreAnswersAwaited = isAnswerAwaited;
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
            return batch.TryApply(entry.Index.Value, entry.Payload.Span, out results);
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
