using HarmonyDB.Client;
using LinqToDB.Async;
using static HarmonyDB.Persistence.Sql.MoveOutput;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Moves the snapshots of one snapshot store.</summary>
internal sealed class SnapshotTransfer : Transfer
{
    private const int SnapshotsAtOnce = 32;
    private const int InsertBytes = 1 << 20;
    private const int InsertRows = 1000;
    private const string NewerSnapshots = "newer-snapshots";

    private readonly MoveContext _context;
    private readonly SnapshotReader _reader;
    private HashSet<SnapshotHead> _heads = [];
    private HashSet<string> _ids = [];
    private HashSet<string> _journalIds = [];
    private List<SnapshotHead>? _stored;

    public SnapshotTransfer(SnapshotTable table, MoveContext context)
        : base(table, table.Open())
    {
        _context = context;
        _reader = new SnapshotReader(table, Connection, context.Serializers, context.Token);
    }

    /// <inheritdoc/>
    public override IReadOnlyCollection<string> Ids => _ids;

    /// <summary>The table's snapshots, as of the survey.</summary>
    public IEnumerable<SnapshotHead> Heads => _heads;

    private CancellationToken Token => _context.Token;

    /// <inheritdoc/>
    public override async Task SurveyAsync()
    {
        _heads = await _reader.ListAsync().ConfigureAwait(false);
        _ids = [.. _heads.Select(head => head.Id)];
    }

    /// <inheritdoc/>
    public override Task CheckIdsAsync(IEnumerable<string> others)
    {
        _journalIds = [.. others];
        return _reader.Spellings.RequireNoOtherAsync(_ids.Count == 0 ? [] : _journalIds.Except(_ids));
    }

    /// <inheritdoc/>
    public override async Task<bool> HasChangedAsync() =>
        !_heads.SetEquals(await _reader.Heads.ToListAsync(Token).ConfigureAwait(false));

    /// <inheritdoc/>
    public override Task<bool> HasRowsAsync() => _reader.Rows.AnyAsync(Token);

    /// <inheritdoc/>
    public override async Task<string> CheckAsync(PluginStore? store)
    {
        if (store is not null && await store.StreamsAsync(Token).ConfigureAwait(false) is { Count: > 0 } streams)
        {
            await CheckTargetAsync(store, streams.Keys).ConfigureAwait(false);
            return Count(_heads.Count, "snapshot");
        }

        long done = 0;
        long bytes = 0;
        await foreach (List<SqlSnapshot> batch in _reader.ReadAsync(_heads, Token).ConfigureAwait(false))
        {
            bytes += batch.Sum(snapshot => (long)snapshot.Payload.Bytes.Length);
            done += batch.Count;
            _context.Output.Progress("Checking snapshots", done, _heads.Count);
        }

        return $"{Count(done, "snapshot")}, {Size(bytes)}";
    }

    /// <inheritdoc/>
    public override Task<Comparison> MoveInAsync(PluginStore store) => VisitAsync(store, copies: true);

    /// <inheritdoc/>
    public override Task<Comparison> CompareAsync(PluginStore store) => VisitAsync(store, copies: false);

    /// <inheritdoc/>
    protected override async Task FillAsync(PluginStore store)
    {
        List<(SnapshotHead Head, long Bytes)> all = await store.SnapshotsAsync(Token).ConfigureAwait(false);
        List<SnapshotRow> rows = [];
        long bytes = 0;
        foreach ((int index, (SnapshotHead head, _)) in all.Index())
        {
            // The comparison reports one that was deleted or replaced meanwhile.
            if (await store.LoadAsync(head, Token).ConfigureAwait(false) is { } stored)
            {
                StoredPayload payload = _context.Converted.ForSql(StoredPayload.Decode(stored.Data), head.Id);
                bytes += payload.Bytes.Length;
                rows.Add(new SnapshotRow
                {
                    PersistenceId = head.Id,
                    SequenceNumber = head.SequenceNumber,
                    Created = stored.Timestamp,
                    Payload = payload.Bytes.ToArray(),
                    SerializerId = payload.SerializerId,
                    Manifest = payload.SerializerManifest,
                });
            }

            if (bytes >= InsertBytes || rows.Count == InsertRows || index == all.Count - 1)
            {
                await JournalExport.InsertAsync(_reader.Rows, rows, Token).ConfigureAwait(false);
                rows.Clear();
                bytes = 0;
                _context.Output.Progress("Copying snapshots", index + 1, all.Count);
            }
        }
    }

    private bool AreEqual(StreamSnapshot? stored, SqlSnapshot snapshot) =>
        stored?.Timestamp == snapshot.Head.Timestamp
        && _context.HasPayload(snapshot.Payload, StoredPayload.Decode(stored.Data));

    private async Task SaveAsync(PluginStore store, SqlSnapshot snapshot, CancellationToken token)
    {
        (string id, long number, long timestamp) = snapshot.Head;
        var stored = new StreamSnapshot(number, timestamp, snapshot.Payload.Encode(store.Serializer.Compresses));
        await store.CallAsync(StoreCalls.Operation, id, s => s.SaveSnapshotAsync(id, stored, token), token)
            .ConfigureAwait(false);
        if (!AreEqual(await store.LoadAsync(snapshot.Head, token).ConfigureAwait(false), snapshot))
        {
            throw Comparison.Failure($"{snapshot.Head} has another payload or time", Tables.Plugin);
        }
    }

    // A run replaces and deletes the snapshots that the table lacks, so it must be sure that they came from there.
    private async Task CheckTargetAsync(PluginStore store, IReadOnlyCollection<string> storedIds)
    {
        if (!storedIds.Any(id => _ids.Contains(id) || _journalIds.Contains(id)))
        {
            throw new MoveException(
                $"HarmonyDB has '{storedIds.First()}', and no persistence id of {Tables.Name}. Move into a new "
                + $"--data-dir, or into another journal with --journal {Tables.Plugin.Identifier}=NAME");
        }

        if (_context.Skipped.Contains(NewerSnapshots))
        {
            return;
        }

        long newest = _heads.Select(head => head.Timestamp).DefaultIfEmpty(long.MinValue).Max();
        foreach (SnapshotHead head in await StoredAsync(store).ConfigureAwait(false))
        {
            // The journal's check has decided about an id that SQL no longer has.
            bool isErased = _context.Skipped.Contains(JournalTransfer.ErasedIds)
                && !_ids.Contains(head.Id) && !_journalIds.Contains(head.Id);
            if (head.Timestamp > newest && !isErased)
            {
                throw new MoveException(
                    $"HarmonyDB has {head}, which is newer than all in {Tables.Name}. If the application already uses "
                    + "HarmonyDB, the move is over. If it has only deleted that snapshot from SQL, delete it here too "
                    + $"with --skip {NewerSnapshots}");
            }
        }
    }

    // The check and the copy share one list, unless the journal's copy has purged ids in between.
    private async Task<List<SnapshotHead>> StoredAsync(PluginStore store)
    {
        JournalStatistics counters = await store.StatisticsAsync(Token).ConfigureAwait(false);
        if (_stored?.Count != counters.Snapshots || counters.Pending > 0)
        {
            _stored = [.. (await store.SnapshotsAsync(Token).ConfigureAwait(false)).Select(stored => stored.Head)];
        }

        return _stored;
    }

    // The snapshots whose payloads this run does not read.
    private async Task<HashSet<SnapshotHead>> LeftOutAsync(PluginStore store)
    {
        if (_context.IsLastRun)
        {
            return [.. (await StoredAsync(store).ConfigureAwait(false)).Where(_heads.Contains)];
        }

        if (!_context.IsAfterSwitch)
        {
            return [];
        }

        // One without a successor may never have arrived, so the comparison reports it.
        List<SnapshotHead> stored = await StoredAsync(store).ConfigureAwait(false);
        ILookup<string, long> numbers = stored.ToLookup(head => head.Id, head => head.SequenceNumber);
        return [.. _heads.Except(stored).Where(head => _context.AllowsPurges || HasSuccessor(head))];

        bool HasSuccessor(SnapshotHead head) => numbers[head.Id].Any(number => number >= head.SequenceNumber);
    }

    // Compares each snapshot. A copy also stores those that differ, and deletes those that the table no longer has.
    private async Task<Comparison> VisitAsync(PluginStore store, bool copies)
    {
        string? difference = null;
        HashSet<SnapshotHead> leftOut = await LeftOutAsync(store).ConfigureAwait(false);
        HashSet<(string Id, long Number)> seen = [.. leftOut.Select(head => (head.Id, head.SequenceNumber))];

        // After the switch, the application may delete or replace these during the comparison.
        HashSet<SnapshotHead> listed = _context.IsAfterSwitch ? [.. _stored!] : [];
        ParallelOptions parallel = StoreCalls.InParallel(SnapshotsAtOnce, Token);
        await foreach (List<SqlSnapshot> batch in _reader.ReadAsync(
            _heads.Except(leftOut), Token).ConfigureAwait(false))
        {
            batch.RemoveAll(snapshot => leftOut.Contains(snapshot.Head));
            await Parallel.ForEachAsync(batch, parallel, VisitOneAsync).ConfigureAwait(false);
            _context.Output.Progress("Snapshots", seen.Count, _heads.Count);
        }

        List<SnapshotHead> surplus =
            _context.IsAfterSwitch ? [] : await SurplusAsync(store, seen).ConfigureAwait(false);
        if (copies)
        {
            await Parallel.ForEachAsync(surplus, parallel, (head, token) => new ValueTask(store.CallAsync(
                StoreCalls.Operation,
                head.Id,
                streams => streams.DeleteSnapshotsAsync(head.Id, StoreCalls.Exactly(head), token),
                token))).ConfigureAwait(false);
        }
        else if (surplus is [var first, ..])
        {
            difference ??= $"SQL lacks {first}";
        }

        string rest = _context.IsLastRun
            ? $"the payloads of {Count(leftOut.Count, "snapshot")} that an earlier run has copied. Their ids, numbers "
                + "and times are equal"
            : $"{Count(leftOut.Count, "snapshot")} that HarmonyDB has deleted or replaced";
        return new Comparison(Count(seen.Count - leftOut.Count, "snapshot"), difference)
        {
            NotCompared = leftOut.Count > 0 ? rest : null,
        };

        async ValueTask VisitOneAsync(SqlSnapshot snapshot, CancellationToken token)
        {
            StreamSnapshot? stored = await store.LoadAsync(snapshot.Head, token).ConfigureAwait(false);
            bool isEqual = AreEqual(stored, snapshot);
            if (!isEqual && copies)
            {
                await SaveAsync(store, snapshot, token).ConfigureAwait(false);
            }

            lock (seen)
            {
                if (listed.Contains(snapshot.Head) && stored?.Timestamp != snapshot.Head.Timestamp)
                {
                    isEqual = leftOut.Add(snapshot.Head);
                }

                if (!seen.Add((snapshot.Head.Id, snapshot.Head.SequenceNumber)) || !(isEqual || copies))
                {
                    difference ??= $"{snapshot.Head} is missing or different in HarmonyDB, or exists twice in SQL";
                }
            }
        }
    }

    private async Task<List<SnapshotHead>> SurplusAsync(PluginStore store, HashSet<(string Id, long Number)> seen)
    {
        // The counter includes every snapshot, and deleted ones until their space is free.
        if ((await store.StatisticsAsync(Token).ConfigureAwait(false)).Snapshots <= seen.Count)
        {
            return [];
        }

        return
        [
            .. (await store.SnapshotsAsync(Token).ConfigureAwait(false))
                .Select(stored => stored.Head)
                .Where(head => !seen.Contains((head.Id, head.SequenceNumber))),
        ];
    }
}
