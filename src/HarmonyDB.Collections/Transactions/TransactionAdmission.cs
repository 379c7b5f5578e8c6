using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Lets one of the application's transactions wait out a burst. Only its requests wait, each for its own permit, so its
/// body starts at once, and holds only memory. A retry keeps its place. One call at a time.
/// </summary>
/// <param name="reads">The permits for reads that take a round trip. The database has those for commits.</param>
/// <param name="room">Bounds the memory of what attempts have read.</param>
/// <param name="roomOfLarge">Takes one attempt at a time whose events need more than a quarter of that room.</param>
/// <param name="patience">How long a request may wait.</param>
internal sealed class TransactionAdmission(PermitGate reads, ReadRoom room, ReadRoom roomOfLarge, TimeSpan patience)
{
    /// <summary>A value is in memory as it is stored, and decoded, where text takes twice as much.</summary>
    public const int MemoryPerByteRead = 3;

    // A larger commit counts against the node's max-pending-bytes, like a put.
    private const int MaxBacklogBytes = 256 << 10;

    // Room is held for as long as bodies run, which may be far longer than any request.
    private static readonly TimeSpan MinRoomPatience = TimeSpan.FromMinutes(5);

    private readonly Ticket _commits = new(Lane.Transactions, patience);
    private Ticket? _reads;
    private Ticket? _room;
    private Ticket? _roomOfLarge;
    private ReadMemory? _memory;
    private bool _isLarge;
    private long _bytesRead;
    private long _eventBytes;
    private TimeSpan? _firstRequestsWaited;

    /// <summary>The values that the attempt has been given to write. They count while it waits for room.</summary>
    public long ValueBytes { get; set; }

    /// <summary>Whether a read waits for room.</summary>
    public bool WaitsForRoom { get; private set; }

    /// <summary>How long load has held back the first attempt's requests, and any attempt for lack of room.</summary>
    public TimeSpan Waited =>
        (_firstRequestsWaited ?? RequestsWaited) + (_room?.Waited ?? default) + (_roomOfLarge?.Waited ?? default);

    // One long scan must leave room for others.
    private long MaxShare => room.Bytes / 4;

    private TimeSpan RequestsWaited => _commits.Waited + (_reads?.Waited ?? default);

    /// <summary>The ticket of a commit; null for an ordinary write.</summary>
    public Ticket? TicketFor(long writeBytes) => writeBytes <= MaxBacklogBytes ? _commits : null;

    /// <summary>Makes a read with a permit.</summary>
    /// <exception cref="HarmonyException">It could not start in time, or there is no memory for its wait.</exception>
    public async Task<T> ReadAsync<T>(Func<Task<T>> read, CancellationToken token)
    {
        using MemoryBudget.Share memory = Budgets.BacklogOrReserve(Budgets.CallBytes).Enter(Budgets.CallBytes);
        _reads ??= new Ticket(Lane.Transactions, default);
        using PermitGate.Pass pass =
            await reads.EnterAsync(Lane.Transactions, 1, patience, _reads, token).ConfigureAwait(false)
            ?? throw NotStarted(token);
        T result = await read().ConfigureAwait(false);
        pass.HasSucceeded = true;
        return result;
    }

    /// <summary>Counts the result of a read. Only the attempt's first large one can lack room.</summary>
    /// <returns>Null if it may be kept. Otherwise drop it, await this, and read again.</returns>
    public Task? Keep(long bytes, CancellationToken token)
    {
        long weight = Math.Min(MemoryPerByteRead * (_bytesRead + bytes), MaxShare) + WeightOfEvents(0);
        if (_memory is null && weight > Budgets.CallBytes
            && EnterRoomAsync(weight, token) is { IsCompletedSuccessfully: false } wait)
        {
            return wait;
        }

        _bytesRead += bytes;
        _memory?.GrowTo(weight);
        return null;
    }

    /// <summary>Counts a page of events if there is room. Unlike a scan's keys, all pages stay in memory.</summary>
    /// <returns>If false, drop the page, await <see cref="WaitForEventsAsync"/>, and read it again.</returns>
    public bool TryKeepEvents(long bytes)
    {
        long weight = WeightOfEvents(bytes);
        if (weight > Budgets.CallBytes && !TryGrowTo(weight))
        {
            return false;
        }

        _eventBytes += bytes;
        return true;
    }

    /// <summary>Waits until there is room for so many more bytes of events.</summary>
    public async Task WaitForEventsAsync(long bytes, CancellationToken token)
    {
        long weight = WeightOfEvents(bytes);
        if (weight > MaxShare)
        {
            ReadMemory large =
                await EnterAsync(roomOfLarge, weight, holder: null, _roomOfLarge ??= NewTicket(), token)
                    .ConfigureAwait(false);
            _memory?.Dispose();
            _memory = large;
            _isLarge = true;
        }
        else
        {
            // Twice as much as so far saves waits.
            long held = _memory?.Bytes ?? 0;
            await EnterRoomAsync(Math.Max(1, Math.Clamp(2 * held, weight, MaxShare) - held), token)
                .ConfigureAwait(false);
        }

        SetBusy(true);
    }

    /// <inheritdoc cref="ReadMemory.SetBusy"/>
    public void SetBusy(bool isBusy) => _memory?.SetBusy(isBusy);

    /// <summary>Gives back the attempt's room.</summary>
    public void AttemptEnded()
    {
        _firstRequestsWaited ??= RequestsWaited;
        _memory?.Dispose();
        _memory = null;
        _isLarge = false;
        _bytesRead = 0;
        _eventBytes = 0;
        ValueBytes = 0;
    }

    private static RequestTimeoutException NotStarted(CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        return new RequestTimeoutException(
            "The transaction could not start in time, because earlier ones are not complete. Nothing was written. "
            + "Write less at once, or raise CollectionOptions.TransactionTimeout.");
    }

    private static Ticket NewTicket() => new(Lane.Transactions, default);

    // A body may drop what it has read, so a long series of reads must not use up the process's budget.
    private long WeightOfEvents(long more) =>
        Math.Min(MemoryPerByteRead * (_eventBytes + more), Budgets.ReadSets.MaxBytes / 2);

    private bool TryGrowTo(long weight)
    {
        if (_isLarge)
        {
            _memory!.GrowTo(weight);
            return true;
        }

        if (weight > MaxShare)
        {
            return false;
        }

        if (_memory is null && room.TryEnter(weight, ReadMemory.LaneOf(weight)) is { } pass)
        {
            _memory = new ReadMemory(room);
            _memory.Add(pass, weight);
            SetBusy(true);
        }

        return _memory?.TryGrowTo(weight) == true;
    }

    private async Task EnterRoomAsync(long weight, CancellationToken token) =>
        _memory = await EnterAsync(room, weight, _memory, _room ??= NewTicket(), token).ConfigureAwait(false);

    private async Task<ReadMemory> EnterAsync(
        ReadRoom wanted, long weight, ReadMemory? holder, Ticket ticket, CancellationToken token)
    {
        long waiting = Budgets.CallBytes + ValueBytes;
        MemoryBudget budget = ValueBytes == 0 ? Budgets.BacklogOrReserve(waiting) : Budgets.Backlog;
        using MemoryBudget.Share memory = budget.Enter(waiting);
        WaitsForRoom = true;
        TimeSpan limit = patience > MinRoomPatience ? patience : MinRoomPatience;
        ReadMemory? entered = await wanted.EnterAsync(weight, holder, limit, ticket, token).ConfigureAwait(false);
        WaitsForRoom = false;
        return entered ?? throw NotStarted(token);
    }
}
