using System.Buffers.Binary;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The sessions in a store transaction: which of their requests were applied, and the results of those that may be
/// retried (Raft dissertation, section 6.3). The log alone decides all of it: a session's age is that of the entry that
/// last used it. Batches without session requests never open its trees.
/// </summary>
internal sealed class SessionWriter
{
    private const int ResultKeyBytes = KeyspaceLayout.SessionIdBytes + sizeof(ulong);
    private const int MaxStackBytes = 256;

    // A run's overhead in the tree, so that many small runs are bounded too.
    private const int RunOverheadBytes = 32;

    private readonly WriteTransaction _transaction;
    private readonly Dictionary<ulong, Session?> _known = [];
    private readonly List<Session> _used = [];
    private TreeWriter? _sessions;
    private TreeWriter? _responses;
    private StateHash _hash;
    private ulong _registeredIn;
    private uint _registered;

    /// <summary>Creates a writer for a transaction, which the caller still owns.</summary>
    public SessionWriter(WriteTransaction transaction)
    {
        _transaction = transaction;
    }

    /// <summary>What the changes so far add to the state hash, modulo 2^64.</summary>
    public ulong HashDifference => _hash.Value;

    private TreeWriter Sessions => _sessions ??= _transaction.OpenTree(KeyspaceLayout.SessionsTree);

    private TreeWriter Answers => _responses ??= _transaction.OpenTree(KeyspaceLayout.SessionResultsTree);

    /// <summary>Registers a session. If there are too many, <see cref="SessionEviction"/> ends one.</summary>
    /// <param name="index">The entry that registers it.</param>
    /// <param name="offset">Added to its id. It never decreases.</param>
    /// <param name="owner">The login of the network client that registers it; null for a node.</param>
    /// <param name="outlastsLogin">For a network client: see <see cref="SessionRules.OutlastsLogin"/>.</param>
    /// <returns>Its id: never 0, and never another session's.</returns>
    public ulong Register(ulong index, ulong offset, string? owner, bool outlastsLogin = false)
    {
        EndEntry(index);
        if (SessionEviction.Choose(Sessions, owner) is { } evicted)
        {
            Remove(evicted);
        }

        // An entry has at most 2^16 commands. The sum stays below both bits for 2^45 entries and 30,000 restores.
        var id = (ulong)checked((long)((index << 16) + offset + _registered++));
        if (owner is not null)
        {
            id |= SessionRules.ClientBit | (outlastsLogin ? SessionRules.OutlastsLoginBit : 0);
        }

        var session = new Session(id, new SessionRecord(index, 0, 0, 0, owner ?? ""));
        _known[id] = session;
        Write(session, isNew: true);
        return id;
    }

    /// <summary>
    /// Ends sessions that were not used after an entry, in the order of their ids, no more than
    /// <see cref="KeyspaceLayout.SessionsExpiredPerCommand"/>.
    /// </summary>
    /// <param name="unusedSince">Index of the entry.</param>
    /// <param name="index">The entry that ends them.</param>
    public void Expire(ulong unusedSince, ulong index)
    {
        EndEntry(index);
        foreach (var id in UnusedSince(unusedSince))
        {
            Remove(id);
        }
    }

    /// <summary>The result for a request that was applied before, or whose result has been evicted.</summary>
    /// <param name="request">The request.</param>
    /// <param name="user">Its caller's login; null if the session's owner is not checked.</param>
    /// <param name="index">The entry that has it.</param>
    /// <returns>
    /// The first result, or a rejection. Null if the request must be applied now; pass its result to <see cref="Keep"/>
    /// then.
    /// </returns>
    public CommandResult? Recall(SessionSequence request, string? user, ulong index)
    {
        if (Find(request.Id) is not { } session)
        {
            return Expired();
        }

        // A session from before authentication was enabled goes to the first login that uses it.
        if (user is not null && session.Record.Owner.Length == 0 && SessionRules.OutlastsLogin(request.Id))
        {
            session.Record = session.Record with { Owner = user };
        }

        // A node's session carries the commands of any caller. A client's does not exist for other logins.
        if (SessionRules.IsOfClient(request.Id) && user is not null && user != session.Record.Owner)
        {
            return Expired();
        }

        if (session.UsedIn != index)
        {
            session.UsedIn = index;
            _used.Add(session);
        }

        var record = session.Record;
        session.Record =
            record with { LastUsed = index, EvictedThrough = Math.Max(record.EvictedThrough, request.AnsweredThrough) };
        if (request.Sequence <= session.Record.EvictedThrough)
        {
            return Expired();
        }

        if (request.Sequence > record.HighestSequence)
        {
            return null;
        }

        // There is no cached result if later requests overtook this one.
        WriteRun(session);
        return FindResult(session.Id, request.Sequence);
    }

    /// <summary>Caches the result of a request that was just applied.</summary>
    /// <param name="request">A request for which <see cref="Recall"/> returned null.</param>
    /// <param name="response">The result. For a large one, only the fact of its execution is cached.</param>
    public void Keep(SessionSequence request, CommandResult response)
    {
        var session = Find(request.Id)!;
        if (response.Refusal == CommandRefusal.NotRefused
            && response.CalculateSize() > KeyspaceLayout.MaxCachedResultBytes)
        {
            response = ResultBudget.LeaveOut(response);
        }

        if (!session.Run.Continues(request.Sequence) || session.Run.AnswerBytes >= KeyspaceLayout.MaxCachedResultBytes)
        {
            WriteRun(session);
        }

        session.Run.Add(request.Sequence, response);
        session.Record =
            session.Record with { HighestSequence = Math.Max(session.Record.HighestSequence, request.Sequence) };
    }

    /// <summary>
    /// Writes the entry's session changes, and evicts the results that are acknowledged or exceed the limit.
    /// </summary>
    /// <param name="index">The entry.</param>
    public void EndEntry(ulong index)
    {
        if (_used.Count > 0)
        {
            foreach (var session in _used)
            {
                session.UsedIn = 0;
                WriteRun(session);
                EvictResults(session);
                Write(session, isNew: false);
            }

            _used.Clear();
        }

        _registered = _registeredIn == index ? _registered : 0;
        _registeredIn = index;
    }

    private static CommandResult Expired() => new() { Refusal = CommandRefusal.SessionExpired };

    private static void WriteResultKey(Span<byte> key, ulong session, ulong sequence)
    {
        BinaryPrimitives.WriteUInt64BigEndian(key, session);
        BinaryPrimitives.WriteUInt64BigEndian(key[KeyspaceLayout.SessionIdBytes..], sequence);
    }

    private static ulong SequenceOf(ReadOnlySpan<byte> answerKey) => answerKey.Length == ResultKeyBytes
        ? BinaryPrimitives.ReadUInt64BigEndian(answerKey[KeyspaceLayout.SessionIdBytes..])
        : throw new KeyspaceCorruptException($"A session's cached results have a key of {answerKey.Length} bytes "
            + $"instead of {ResultKeyBytes}.");

    private Session? Find(ulong id)
    {
        if (!_known.TryGetValue(id, out var session))
        {
            Span<byte> key = stackalloc byte[KeyspaceLayout.SessionIdBytes];
            BinaryPrimitives.WriteUInt64BigEndian(key, id);
            session = Sessions.TryGet(key, out var stored) ? new Session(id, SessionRecord.Read(stored)) : null;
            _known.Add(id, session);
        }

        return session;
    }

    private CommandResult? FindResult(ulong session, ulong sequence)
    {
        Span<byte> key = stackalloc byte[ResultKeyBytes];
        WriteResultKey(key, session, sequence);
        using var cursor = Answers.OpenCursor();
        if (!cursor.SeekFloor(key) || SessionReader.ReadId(cursor.Key) != session)
        {
            return null;
        }

        var position = sequence - SequenceOf(cursor.Key);
        return position < CachedResults.CountOf(cursor.Value) ? CachedResults.Read(cursor.Value, position) : null;
    }

    private void WriteRun(Session session)
    {
        if (session.Run.Count == 0)
        {
            return;
        }

        Span<byte> key = stackalloc byte[ResultKeyBytes];
        WriteResultKey(key, session.Id, session.Run.FirstSequence);
        var run = session.Run.ToBytes();
        Answers.Put(key, run);
        _hash.Add(key, run, KeyspaceLayout.SessionResultsHashPart);
        session.Record =
            session.Record with { AnswerBytes = session.Record.AnswerBytes + RunOverheadBytes + run.Length };
        session.Run.Clear();
    }

    // Runs are evicted whole, oldest first.
    private void EvictResults(Session session)
    {
        if (session.Record.AnswerBytes == 0)
        {
            return;
        }

        Span<byte> key = stackalloc byte[ResultKeyBytes];
        WriteResultKey(key, session.Id, 0);
        using var cursor = Answers.OpenCursor();
        for (var found = cursor.SeekCeiling(key);
            found && SessionReader.ReadId(cursor.Key) == session.Id;
            found = cursor.Next())
        {
            var last = SequenceOf(cursor.Key) + CachedResults.CountOf(cursor.Value) - 1;
            var record = session.Record;
            if (last > record.EvictedThrough && record.AnswerBytes <= KeyspaceLayout.MaxSessionResultBytes)
            {
                break;
            }

            session.Record = record with
            {
                AnswerBytes = record.AnswerBytes - RunOverheadBytes - cursor.Value.Length,
                EvictedThrough = Math.Max(record.EvictedThrough, last),
            };
            _hash.Remove(cursor.Key, cursor.Value, KeyspaceLayout.SessionResultsHashPart);
            cursor.Key.CopyTo(key);
            Answers.Delete(key);
        }
    }

    private void Write(Session session, bool isNew)
    {
        Span<byte> key = stackalloc byte[KeyspaceLayout.SessionIdBytes];
        var bytes = session.Record.Bytes;
        Span<byte> stored = bytes <= MaxStackBytes ? stackalloc byte[bytes] : new byte[bytes];
        BinaryPrimitives.WriteUInt64BigEndian(key, session.Id);
        if (!isNew && Sessions.TryGet(key, out var before))
        {
            _hash.Remove(key, before, KeyspaceLayout.SessionsHashPart);
        }

        session.Record.Write(stored);
        Sessions.Put(key, stored);
        _hash.Add(key, stored, KeyspaceLayout.SessionsHashPart);
    }

    private List<ulong> UnusedSince(ulong unusedSince)
    {
        var ids = new List<ulong>();
        using var cursor = Sessions.OpenCursor();
        for (var found = cursor.SeekCeiling([]);
            found && ids.Count < KeyspaceLayout.SessionsExpiredPerCommand;
            found = cursor.Next())
        {
            if (SessionRecord.Read(cursor.Value).LastUsed <= unusedSince)
            {
                ids.Add(SessionReader.ReadId(cursor.Key));
            }
        }

        return ids;
    }

    private void Remove(ulong id)
    {
        Span<byte> key = stackalloc byte[ResultKeyBytes];
        WriteResultKey(key, id, 0);
        using (var cursor = Answers.OpenCursor())
        {
            for (var found = cursor.SeekCeiling(key);
                found && SessionReader.ReadId(cursor.Key) == id;
                found = cursor.Next())
            {
                _hash.Remove(cursor.Key, cursor.Value, KeyspaceLayout.SessionResultsHashPart);
                cursor.Key.CopyTo(key);
                Answers.Delete(key);
            }
        }

        var session = key[..KeyspaceLayout.SessionIdBytes];
        if (Sessions.TryGet(session, out var stored))
        {
            _hash.Remove(session, stored, KeyspaceLayout.SessionsHashPart);
            Sessions.Delete(session);
        }

        _known[id] = null;
    }

    private sealed class Session(ulong id, SessionRecord record)
    {
        public ulong Id { get; } = id;

        public SessionRecord Record { get; set; } = record;

        public CachedResults Run { get; } = new();

        /// <summary>The entry that last marked it for writing; 0 for none.</summary>
        public ulong UsedIn { get; set; }
    }
}
