using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// A transaction's place in the waiting lines of its keys, good for one attempt. A line is a range of tickets, ordered
/// by revision. Turns only make contention fair: no result depends on them, so their failures are ignored.
/// </summary>
/// <remarks>
/// In a line that it only writes, its ticket is passive: it waits for readers, and they for it, but it stops no other
/// writer. Otherwise writers that never conflict would keep each other in line.
/// </remarks>
internal sealed class Turn
{
    /// <summary>The most lines that one turn joins. Each takes two operations of a request.</summary>
    public const int MaxLines = 60;

    // It sorts after the type of any encoded id.
    private const byte Passive = 0xFF;

    private const int MaxEvictedTickets = 1024;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);

    private readonly IHarmonyDb _database;
    private readonly TimeSpan _patience;
    private readonly Line[] _lines;
    private readonly Task<TxnResult> _joined;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TxnOperation[] _renewals;
    private long _began;

    /// <summary>Joins all lines at one revision, so that no two transactions wait for each other.</summary>
    public Turn(IHarmonyDb database, IReadOnlyList<Line> lines, TimeSpan patience)
    {
        byte[] id = KeyEncoding.Encode(Guid.NewGuid());
        _database = database;
        _patience = patience;
        _lines = [.. lines.OrderBy(line => line.Tickets.Start, ByteOrder.Instance)];
        byte[][] tickets = Array.ConvertAll<Line, byte[]>(
            _lines, line => line.IsRead ? [.. line.Tickets.Start, .. id] : [.. line.Tickets.Start, Passive, .. id]);
        Deletes = [.. tickets.Select(ticket => new DeleteRangeRequest(ticket))];
        PutRequest[] puts = [.. tickets.Select(ticket => new PutRequest(ticket, default))];
        _renewals = [.. puts.Select(IfExists)];
        _joined = SendAsync([.. _lines.Select(AwaitedIn), .. puts]);
    }

    /// <summary>The writes that end the turn, in key order.</summary>
    public TxnOperation[] Deletes { get; }

    /// <summary>Whether another ticket was ahead of it.</summary>
    public bool HasWaited { get; private set; }

    /// <summary>Whether it began so recently that calls which came later may use it too.</summary>
    public bool IsInSlice => Stopwatch.GetElapsedTime(_began) < Slice;

    // Both are well within the patience of those who wait.
    private TimeSpan MaxSharing => _patience / 4;

    private TimeSpan RenewalInterval => _patience / 3;

    // An attempt that hangs must not hold up the other writers until their timeouts.
    private TimeSpan MaxDuration => 5 * _patience;

    /// <summary>The comparison that holds if a range has no ticket.</summary>
    public static TxnCompare IsEmpty(KeyRange tickets) =>
        TxnCompare.ModRevision(tickets.Start, TxnCompareResult.Less, 1) with { RangeEnd = tickets.End };

    /// <summary>The comparison that holds if no reader waits in a line.</summary>
    public static TxnCompare IsFree(Line line) => IsEmpty(ReadersOf(line));

    /// <summary>Whether it has a ticket in a line.</summary>
    public bool Holds(Line line) => Array.Exists(_lines, own => own.Tickets.Contains(line.Tickets.Start));

    /// <summary>Waits for the transactions ahead. It returns early after the timeout or a cancellation.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            TxnResult joined = await _joined.WaitAsync(limit.Token).ConfigureAwait(false);

            // Another turn puts its tickets at one revision, and deletes them together.
            HashSet<long> ended = [];
            for (int i = 0; i < _lines.Length; i++)
            {
                IReadOnlyList<KeyValue> ahead = ((RangeResult)joined.Results[i]).KeyValues;
                if (ahead.Count > 0 && ended.Add(ahead.Max(ticket => ticket.CreateRevision)))
                {
                    HasWaited = true;
                    await WaitInLineAsync(AwaitedIn(_lines[i]), ahead, joined.Header.Revision, limit.Token)
                        .ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (e is HarmonyException or OperationCanceledException or ObjectDisposedException)
        {
            // The attempt goes ahead, and reports a failure that lasts.
        }

        _began = Stopwatch.GetTimestamp();
    }

    /// <summary>Shows the waiters that the turn is in use, until it ends or has lasted too long.</summary>
    public async Task RenewAsync()
    {
        while (true)
        {
            await _ended.Task.WaitAsync(RenewalInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_ended.Task.IsCompleted || Stopwatch.GetElapsedTime(_began) > MaxDuration)
            {
                return;
            }

            await ((Task)SendAsync(_renewals)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whether a call that started at a timestamp has waited for the turn too, and may use it.</summary>
    public bool Covers(long started) => started < _began && Stopwatch.GetElapsedTime(_began) < MaxSharing;

    /// <summary>Deletes the tickets unless a commit has. It never throws.</summary>
    public async Task EndAsync(bool hasTickets = true)
    {
        _ended.TrySetResult();
        if (hasTickets)
        {
            await ((Task)_joined).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await ((Task)SendAsync(Deletes)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static KeyRange ReadersOf(Line line) => line.Tickets with { End = [.. line.Tickets.Start, Passive] };

    private static RangeRequest AwaitedIn(Line line)
    {
        KeyRange tickets = line.IsRead ? line.Tickets : ReadersOf(line);
        return new(tickets.Start, tickets.End) { KeysOnly = true };
    }

    // A late renewal must not bring a ticket back.
    private static TxnRequest IfExists(PutRequest put) =>
        new() { Compares = [TxnCompare.CreateRevision(put.Key, TxnCompareResult.Greater, 0)], Success = [put] };

    private async Task WaitInLineAsync(
        RangeRequest line, IReadOnlyList<KeyValue> ahead, long joined, CancellationToken token)
    {
        while (ahead.MaxBy(ticket => ticket.CreateRevision) is { } previous
            && !await IsDeletedSoonAsync(previous, joined, token).ConfigureAwait(false))
        {
            RangeResult now = await _database.RangeAsync(line, token).ConfigureAwait(false);
            KeyValue[] left = [.. now.KeyValues.Where(ticket => ticket.CreateRevision < joined)];
            if (left.Select(ticket => ticket.ModRevision).SequenceEqual(ahead.Select(ticket => ticket.ModRevision)))
            {
                TxnOperation[] deletes = [.. left.Take(MaxEvictedTickets).Select(t => new DeleteRangeRequest(t.Key))];
                await _database.TxnAsync(CommitRequest.Of([], deletes), token).ConfigureAwait(false);
                return;
            }

            ahead = left;
        }
    }

    private async Task<bool> IsDeletedSoonAsync(KeyValue ticket, long after, CancellationToken token)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(token);
        patience.CancelAfter(_patience);
        var deletes = new WatchRequest(ticket.Key) { StartRevision = after + 1, WithoutPuts = true };
        try
        {
            return await _database.WatchAsync(deletes, patience.Token)
                .AnyAsync(response => response.Events.Count > 0, patience.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            return false;
        }
    }

    // Not cancelled, so that the delete of a ticket follows its put.
    private async Task<TxnResult> SendAsync(TxnOperation[] operations) =>
        await _database.TxnAsync(new TxnRequest { Success = operations }).ConfigureAwait(false);
}
