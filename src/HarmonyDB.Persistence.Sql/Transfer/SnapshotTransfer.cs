using HarmonyDB.Client;
using LinqToDB.Async;
using static HarmonyDB.Persistence.Sql.MoveOutput;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Moves the snapshots of one snapshot store.</summary>
internal sealed class SnapshotTransfer : Transfer
{
    // Each holds a snapshot in memory.
    private const int SnapshotsAtOnce = 32;
    private const int InsertBytes = 1 << 20;
    private const int InsertRows = 1000;
    private const string NewerSnapshots = "newer-snapshots";

    private readonly MoveContext _context;
    private readonly SnapshotReader _reader;
    private HashSet<SnapshotHead> _heads = [];
    private HashSet<string> _ids = [];

    public SnapshotTransfer(SnapshotTable table, MoveContext context)
        : base(table, table.Open())
    {
        _context = context;
        _reader = new SnapshotReader(table, Connection, context.Serializers, context.Token);
    }

    private CancellationToken Token => _context.Token;

    /// <inheritdoc/>
    public override async Task SurveyAsync(IEnumerable<string> journalIds)
    {
        _ids = [.. journalIds];
        _heads = await _reader.ListAsync(_ids).ConfigureAwait(false);
        _ids.UnionWith(_heads.Select(head => head.Id));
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
        await foreach (SqlSnapshot snapshot in _reader.ReadAsync(_heads, Token).ConfigureAwait(false))
        {
            bytes += snapshot.Payload.Bytes.Length;
            _context.Output.Progress("Checking snapshots", ++done, _heads.Count);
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
                var payload = StoredPayload.Decode(stored.Data);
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

    private static async Task<bool> IsStoredAsync(PluginStore store, SqlSnapshot snapshot, CancellationToken token) =>
        await store.LoadAsync(snapshot.Head, token).ConfigureAwait(false) is { } stored
        && stored.Timestamp == snapshot.Head.Timestamp
        && StoredPayload.Decode(stored.Data).HasContentOf(snapshot.Payload);

    private static async Task SaveAsync(PluginStore store, SqlSnapshot snapshot, CancellationToken token)
    {
        (string id, long number, long timestamp) = snapshot.Head;
        var stored = new StreamSnapshot(number, timestamp, snapshot.Payload.Encode(store.Serializer.Compresses()));
        await store.CallAsync(StoreCalls.Operation, id, s => s.SaveSnapshotAsync(id, stored, token), token)
            .ConfigureAwait(false);
        if (!await IsStoredAsync(store, snapshot, token).ConfigureAwait(false))
        {
            throw Comparison.Failure($"{snapshot.Head} has another payload or time");
        }
    }

    // A run replaces and deletes the snapshots that the table lacks, so it must be sure that they came from there.
    private async Task CheckTargetAsync(PluginStore store, IReadOnlyCollection<string> storedIds)
    {
        if (!storedIds.Any(_ids.Contains))
        {
            throw new MoveException(
                $"HarmonyDB has '{storedIds.First()}', and no persistence id of {Tables.Name}. Move into an empty "
                + "journal, such as in a new --data-dir.");
        }

        if (_context.Skipped.Contains(NewerSnapshots))
        {
            return;
        }

        long newest = _heads.Select(head => head.Timestamp).DefaultIfEmpty(long.MinValue).Max();
        foreach ((SnapshotHead head, _) in await store.SnapshotsAsync(Token).ConfigureAwait(false))
        {
            if (head.Timestamp > newest)
            {
                throw new MoveException(
                    $"HarmonyDB has {head}, which is newer than all in {Tables.Name}. If the application already uses "
                    + "HarmonyDB, the move is over. If it has only deleted that snapshot from SQL, delete it here too "
                    + $"with --skip {NewerSnapshots}");
            }
        }
    }

    // Compares each snapshot. A copy also stores those that differ, and deletes those that the table no longer has.
    private async Task<Comparison> VisitAsync(PluginStore store, bool copies)
    {
        string? difference = null;
        HashSet<(string Id, long Number)> seen = [];
        ParallelOptions parallel = StoreCalls.InParallel(SnapshotsAtOnce, Token);
        await Parallel.ForEachAsync(_reader.ReadAsync(_heads, Token), parallel, async (snapshot, token) =>
        {
            bool isStored = await IsStoredAsync(store, snapshot, token).ConfigureAwait(false);
            if (!isStored && copies)
            {
                await SaveAsync(store, snapshot, token).ConfigureAwait(false);
            }

            lock (seen)
            {
                if (!seen.Add((snapshot.Head.Id, snapshot.Head.SequenceNumber)) || !(isStored || copies))
                {
                    difference ??= $"{snapshot.Head} is missing or different in HarmonyDB, or exists twice in SQL";
                }

                _context.Output.Progress("Snapshots", seen.Count, _heads.Count);
            }
        }).ConfigureAwait(false);

        List<SnapshotHead> surplus = await SurplusAsync(store, seen).ConfigureAwait(false);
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

        return new Comparison(Count(seen.Count, "snapshot"), difference);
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
