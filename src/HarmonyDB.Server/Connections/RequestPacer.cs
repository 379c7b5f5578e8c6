using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Applies backpressure: when too many calls are in progress, connections are read in turns. Unread requests wait in
/// the connections' buffers and in the clients, where they are cheap. Once read, they take memory that the GC scans
/// repeatedly; and a rejection costs as much as a response, to a client that retries at once. Below the limit all calls
/// run together, so writes share the cost of a log entry. At the limit only 1/8 of it is admitted at a time, which
/// clears an overload fastest. After a second the full limit applies again.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class RequestPacer : IDisposable
{
    /// <summary>
    /// The longest that a connection waits for its turn. It is then read regardless of load, since its other calls may
    /// be unrelated to the slow ones.
    /// </summary>
    public static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(250);

    // The thread pool's other work may finish without any call ending, so the load is polled too.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    // How many polls an overload is assumed to last, and the share of the limit that applies meanwhile.
    private const int OverloadPolls = 100;
    private const int ShareWhenOverloaded = 8;

    // A call counts once more for each this many bytes, so that memory is limited too.
    private const int BytesPerCall = 16 * 1024;

    private readonly int _callsMax;
    private readonly Func<long> _queuedCalls;
    private readonly ConcurrentQueue<Turn> _waiting = new();
    private readonly ITimer _timer;
    private long _polls;
    private long _overloadedUntil;
    private int _isPolling;
    private int _activeCalls;

    /// <param name="callsMax">The number of calls from which further ones are held back.</param>
    /// <param name="time">The clock of the pauses.</param>
    /// <param name="queuedCalls">
    /// How many calls have been read and wait for a thread. The thread pool reports only its total queue, which under
    /// load is nearly all calls.
    /// </param>
    public RequestPacer(int callsMax, TimeProvider time, Func<long> queuedCalls)
    {
        _callsMax = callsMax;
        _queuedCalls = queuedCalls;
        _timer = time.CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    // Time is counted in polls, which run while a connection waits. At other times it does not matter.
    private int Limit =>
        Volatile.Read(ref _polls) < Volatile.Read(ref _overloadedUntil)
            ? Math.Max(1, _callsMax / ShareWhenOverloaded)
            : _callsMax;

    private long Calls => Volatile.Read(ref _activeCalls) + _queuedCalls();

    /// <summary>The middleware that paces a connection's reads.</summary>
    /// <param name="next">What reads it.</param>
    public ConnectionDelegate Pace(ConnectionDelegate next) => connection =>
    {
        connection.Transport = new PacedTransport(connection.Transport, this);
        return next(connection);
    };

    /// <summary>Whether a connection has to wait for its turn to be read. Notes an overload.</summary>
    public bool IsToWait()
    {
        if (!_waiting.IsEmpty)
        {
            return true;
        }

        var calls = Calls;
        if (calls >= _callsMax)
        {
            Volatile.Write(ref _overloadedUntil, Volatile.Read(ref _polls) + OverloadPolls);
        }

        return calls >= Limit;
    }

    /// <summary>Waits for a turn.</summary>
    /// <returns>False if it got none within <see cref="PauseMax"/>.</returns>
    public Task<bool> WaitAsync()
    {
        var turn = new Turn(Volatile.Read(ref _polls));
        _waiting.Enqueue(turn);

        // A call that ended just now may have checked for waiters before this one was queued.
        GiveTurns();
        SchedulePoll();
        return turn.Task;
    }

    /// <summary>Stops the timer. Turns are then given only as calls end.</summary>
    public void Dispose() => _timer.Dispose();

    // All waiters have the same timeout, so the first in the queue expires first.
    private void Poll()
    {
        var polls = Interlocked.Increment(ref _polls);
        while (_waiting.TryPeek(out var first) && (polls - first.Since) * PollInterval > PauseMax
            && _waiting.TryDequeue(out var turn))
        {
            turn.SetResult(false);
        }

        GiveTurns();

        // A full fence: a waiter from before it is seen below, and a later one sets the timer. Otherwise each side
        // could leave that to the other, and no connection would be read again.
        Interlocked.Exchange(ref _isPolling, 0);
        SchedulePoll();
    }

    private void SchedulePoll()
    {
        if (!_waiting.IsEmpty && Interlocked.Exchange(ref _isPolling, 1) == 0)
        {
            _timer.Change(PollInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void End(int weight)
    {
        Interlocked.Add(ref _activeCalls, -weight);
        if (!_waiting.IsEmpty)
        {
            GiveTurns();
        }
    }

    // One turn for each call that ends, since a connection has several calls to read at a time. All waiters get one
    // when the load is low.
    private void GiveTurns()
    {
        var (calls, limit) = (Calls, Limit);
        var turns = calls <= limit / 2 ? int.MaxValue : calls < limit ? 1 : 0;
        while (turns > 0 && _waiting.TryDequeue(out var turn))
        {
            turn.SetResult(true);
            turns--;
        }
    }

    /// <summary>Counts a call until it is disposed.</summary>
    internal readonly struct ActiveCall : IDisposable
    {
        private readonly RequestPacer? _pacer;
        private readonly int _weight;

        internal ActiveCall(RequestPacer? pacer, int messageBytes = 0)
        {
            _pacer = pacer;
            _weight = 1 + (messageBytes / BytesPerCall);
            if (pacer is not null)
            {
                Interlocked.Add(ref pacer._activeCalls, _weight);
            }
        }

        /// <summary>The call is complete.</summary>
        public void Dispose() => _pacer?.End(_weight);
    }

    private sealed class Turn(long since)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Since => since;
    }
}
