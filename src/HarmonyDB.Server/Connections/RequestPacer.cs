using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Holds back what connections have still to say when too many calls are worked on, and lets the connections take
/// turns. What has not been read waits in the connections' buffers and in the callers, where it costs little; read, it
/// costs memory that the collector goes through again and again, and refused, as much as an answer, to a caller who
/// comes back at once. As long as no more come than the limit, all are worked on together: writes then share what an
/// entry of the log costs. At the limit only an eighth of that gets in at a time, which an overload gets through
/// fastest, until a second later all may try again.
/// </summary>
/// <remarks>Safe for use from any thread.</remarks>
internal sealed class RequestPacer : IDisposable
{
    /// <summary>
    /// How long a connection waits for its turn at most. Then it is read whatever is under way: what else it carries
    /// may have nothing to do with what is slow.
    /// </summary>
    public static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(250);

    // What else the thread pool had may be done without the end of any call.
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    // How long an overload is believed to last, and what of the limit is left meanwhile.
    private const int LooksOverloaded = 100;
    private const int ShareWhenOverloaded = 8;

    // What a call may bring without counting as several: memory is limited as well as calls.
    private const int BytesPerCall = 16 * 1024;

    private readonly int _callsMax;
    private readonly Func<long> _unbegun;
    private readonly ConcurrentQueue<Turn> _waiting = new();
    private readonly ITimer _timer;
    private long _looks;
    private long _overloadedUntil;
    private int _isLooking;
    private int _workedOn;

    /// <param name="callsMax">From how many calls on the next ones are held back.</param>
    /// <param name="time">The clock of the pauses.</param>
    /// <param name="unbegun">
    /// How many have been read and wait for a thread. The thread pool knows only its work as a whole, and that is
    /// nearly all of it when many calls are worked on.
    /// </param>
    public RequestPacer(int callsMax, TimeProvider time, Func<long> unbegun)
    {
        _callsMax = callsMax;
        _unbegun = unbegun;
        _timer = time.CreateTimer(_ => Look(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    // Time is counted in looks, which there are while somebody waits; and while nobody does, it does not matter.
    private int Limit =>
        Volatile.Read(ref _looks) < Volatile.Read(ref _overloadedUntil)
            ? Math.Max(1, _callsMax / ShareWhenOverloaded)
            : _callsMax;

    private long Calls => Volatile.Read(ref _workedOn) + _unbegun();

    /// <summary>Has a connection read at this pace.</summary>
    /// <param name="next">What reads it.</param>
    public ConnectionDelegate Pace(ConnectionDelegate next) => connection =>
    {
        connection.Transport = new PacedTransport(connection.Transport, this);
        return next(connection);
    };

    /// <summary>Says whether a connection has to wait for its turn to be read. Notes an overload.</summary>
    public bool IsToWait()
    {
        if (!_waiting.IsEmpty)
        {
            return true;
        }

        var calls = Calls;
        if (calls >= _callsMax)
        {
            Volatile.Write(ref _overloadedUntil, Volatile.Read(ref _looks) + LooksOverloaded);
        }

        return calls >= Limit;
    }

    /// <summary>Waits for a turn.</summary>
    /// <returns>False when there was none for <see cref="PauseMax"/>.</returns>
    public Task<bool> WaitAsync()
    {
        var turn = new Turn(Volatile.Read(ref _looks));
        _waiting.Enqueue(turn);

        // Whose end makes room may have looked for somebody who waits just before.
        GiveTurns();
        LookAgain();
        return turn.Task;
    }

    /// <summary>Gives no turns any more but as calls end.</summary>
    public void Dispose() => _timer.Dispose();

    // All wait equally long, so who waits in vain is the first.
    private void Look()
    {
        var looks = Interlocked.Increment(ref _looks);
        while (_waiting.TryPeek(out var first) && (looks - first.Since) * LookInterval > PauseMax
            && _waiting.TryDequeue(out var turn))
        {
            turn.SetResult(false);
        }

        GiveTurns();

        // A full fence: who begins to wait before it is seen below, who does after it sets the timer. Else both could
        // leave that to the other, and nobody would be read any more.
        Interlocked.Exchange(ref _isLooking, 0);
        LookAgain();
    }

    private void LookAgain()
    {
        if (!_waiting.IsEmpty && Interlocked.Exchange(ref _isLooking, 1) == 0)
        {
            _timer.Change(LookInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void End(int weight)
    {
        Interlocked.Add(ref _workedOn, -weight);
        if (!_waiting.IsEmpty)
        {
            GiveTurns();
        }
    }

    // One for each call that ends, as a connection has several to be read at a time; all when there is much room.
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
    internal readonly struct WorkedOn : IDisposable
    {
        private readonly RequestPacer? _pacer;
        private readonly int _weight;

        internal WorkedOn(RequestPacer? pacer, int messageBytes = 0)
        {
            _pacer = pacer;
            _weight = 1 + (messageBytes / BytesPerCall);
            if (pacer is not null)
            {
                Interlocked.Add(ref pacer._workedOn, _weight);
            }
        }

        /// <summary>The call has been worked on.</summary>
        public void Dispose() => _pacer?.End(_weight);
    }

    private sealed class Turn(long since)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Since => since;
    }
}
