using System.Collections.Concurrent;
using System.Numerics;
using Akka.Actor;
using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>
/// Everybody in this process who waits for a node's ClientActor. It answers each by its deadline and before it stops; those that it cannot answer, because it never got to them or hangs,
/// end here: when that life of the node has ended, or some time after their deadline.
/// </summary>
/// <remarks>
/// Safe for use from any thread. Bounded by what <see cref="ClientMailbox"/> and ClientActor let in. Who was answered goes on in the thread pool, many by one item of work, in the
/// order of the answers; one that blocks there holds up only itself, because another thread has been asked to go on with the rest.
/// </remarks>
internal sealed class WaitingCalls : IThreadPoolWorkItem
{
    private const int CallsInTurnMinimum = 64;

    // ClientActor answers by the deadline itself; this is for the case that it cannot.
    private static readonly TimeSpan AnswerSlack = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(500);

    private readonly ClientMailbox _mailbox;
    private readonly ITimer _timer;
    private readonly Part[] _parts = [.. Enumerable.Range(0, (int)BitOperations.RoundUpToPowerOf2((uint)Environment.ProcessorCount)).Select(_ => new Part())];
    private readonly ConcurrentQueue<WaitingCall> _ended = new();
    private int _sweeps;
    private int _isTimed;
    private int _isTurnAsked;

    /// <summary>Creates it without calls.</summary>
    /// <param name="mailbox">Counts what is sent.</param>
    /// <param name="time">Rings while somebody waits.</param>
    public WaitingCalls(ClientMailbox mailbox, TimeProvider time)
    {
        _mailbox = mailbox;
        _timer = time.CreateTimer(static calls => ((WaitingCalls)calls!).Sweep(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Asks ClientActor.</summary>
    /// <param name="client">The actor.</param>
    /// <param name="question">What it is told; it takes the question out of the mailbox's count.</param>
    /// <param name="bytes">What the question counts as there.</param>
    /// <param name="timeout">How long it has for the answer.</param>
    /// <param name="mayHaveHappened">Whether something may have come of the question although nobody answers.</param>
    /// <param name="cancellationToken">Gives up waiting; what was asked may be done all the same.</param>
    /// <returns>Its answer; null if this life of the node ended and it had not taken the question. To be awaited once.</returns>
    /// <exception cref="TooManyRequestsException">There is no room in the mailbox.</exception>
    /// <exception cref="OutcomeUnknownException">The actor hangs, and may have done what it was asked.</exception>
    /// <exception cref="RequestTimeoutException">The actor hangs.</exception>
    public ValueTask<object?> AskAsync(IActorRef client, object question, int bytes, TimeSpan timeout, bool mayHaveHappened, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _mailbox.Enter(bytes);
        var call = new WaitingCall(this, client, mayHaveHappened);
        if (!TryBegin(call, timeout + AnswerSlack))
        {
            _mailbox.Leave(bytes);
            return new ValueTask<object?>((object?)null);
        }

        call.EndWith(cancellationToken);
        client.Tell(question, call);
        return call.Outcome;
    }

    /// <summary>The node has ended, for good or to begin anew. ClientActor has answered all it had taken, so it never took what still waits, and nothing came of it.</summary>
    public void Stop()
    {
        foreach (Part part in _parts)
        {
            List<WaitingCall> left;
            lock (part.Gate)
            {
                part.IsClosed = true;
                left = part.Take(_ => true);
            }

            left.ForEach(call => Ended(call, null));
        }

        _timer.Dispose();
    }

    /// <summary>A call ends, unless it has already.</summary>
    /// <param name="call">The call.</param>
    /// <param name="ending">The answer, or an exception.</param>
    internal void End(WaitingCall call, object ending)
    {
        Part part = call.Place.Part!;
        lock (part.Gate)
        {
            if (!call.Place.IsTaken)
            {
                return;
            }

            part.Remove(call);
        }

        Ended(call, ending);
    }

    /// <summary>Lets those go on that have ended.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        // A full fence: whoever adds one from here on asks for another turn.
        Interlocked.Exchange(ref _isTurnAsked, 0);

        // All that are there: under load the next turn is behind everything else that the thread pool has to do, and answers must not wait for it again and again.
        for (int left = Math.Max(CallsInTurnMinimum, _ended.Count); left > 0 && _ended.TryDequeue(out WaitingCall? call); left--)
        {
            AskForTurnIfAnyLeft();
            call.Continue();
        }

        AskForTurnIfAnyLeft();
    }

    private bool TryBegin(WaitingCall call, TimeSpan patience)
    {
        Part part = _parts[Thread.GetCurrentProcessorId() & (_parts.Length - 1)];

        // One more, because the next may come at once.
        int endsAt = Volatile.Read(ref _sweeps) + (int)Math.Ceiling(patience / SweepInterval) + 1;
        lock (part.Gate)
        {
            if (part.IsClosed)
            {
                return false;
            }

            part.Add(call, endsAt);
        }

        SetTimer();
        return true;
    }

    private void Ended(WaitingCall call, object? ending)
    {
        call.Ends(ending);
        _ended.Enqueue(call);
        AskForTurn();
    }

    private void AskForTurnIfAnyLeft()
    {
        if (!_ended.IsEmpty)
        {
            AskForTurn();
        }
    }

    private void AskForTurn()
    {
        if (Interlocked.CompareExchange(ref _isTurnAsked, 1, 0) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void SetTimer()
    {
        if (Volatile.Read(ref _isTimed) == 0 && Interlocked.Exchange(ref _isTimed, 1) == 0)
        {
            _timer.Change(SweepInterval, Timeout.InfiniteTimeSpan);
        }
    }

    // While nobody waits there is no timer. Whoever comes behind this look at its part finds that it has to set it.
    private void Sweep()
    {
        int now = Interlocked.Increment(ref _sweeps);
        Interlocked.Exchange(ref _isTimed, 0);
        bool isAnyLeft = false;
        foreach (Part part in _parts)
        {
            List<WaitingCall> late;
            lock (part.Gate)
            {
                late = part.Take(call => call.Place.EndsAt <= now);
                isAnyLeft |= part.IsAnyLeft;
            }

            late.ForEach(call => Ended(call, call.MayHaveHappened
                ? new OutcomeUnknownException("The node did not answer in time: the write may or may not have happened. Read to find out.")
                : new RequestTimeoutException("The node did not answer in time.")));
        }

        if (isAnyLeft)
        {
            SetTimer();
        }
    }

    /// <summary>Where a call stands: it has its neighbours in itself, so that to wait takes no memory besides.</summary>
    internal struct Place
    {
        /// <summary>The list it is in; stays when it has left.</summary>
        public Part? Part;

        /// <summary>The one that came after it.</summary>
        public WaitingCall? Newer;

        /// <summary>The one that came before it.</summary>
        public WaitingCall? Older;

        /// <summary>The sweep that ends it.</summary>
        public int EndsAt;

        /// <summary>Whether it waits.</summary>
        public bool IsTaken;
    }

    /// <summary>Those who came on one processor: threads do not get in each other's way. All but the gate only under it.</summary>
    internal sealed class Part
    {
        private WaitingCall? _newest;

        /// <summary>To be held.</summary>
        public Lock Gate { get; } = new();

        /// <summary>Whether nobody may come any more.</summary>
        public bool IsClosed { get; set; }

        /// <summary>Whether somebody waits.</summary>
        public bool IsAnyLeft => _newest is not null;

        /// <summary>One more waits.</summary>
        public void Add(WaitingCall call, int endsAt)
        {
            call.Place = new Place { Part = this, Older = _newest, EndsAt = endsAt, IsTaken = true };
            if (_newest is not null)
            {
                _newest.Place.Newer = call;
            }

            _newest = call;
        }

        /// <summary>One waits no more.</summary>
        public void Remove(WaitingCall call)
        {
            (WaitingCall? newer, WaitingCall? older) = (call.Place.Newer, call.Place.Older);
            if (newer is null)
            {
                _newest = older;
            }
            else
            {
                newer.Place.Older = older;
            }

            if (older is not null)
            {
                older.Place.Newer = newer;
            }

            (call.Place.Newer, call.Place.Older, call.Place.IsTaken) = (null, null, false);
        }

        /// <summary>Removes those of a kind, and gives them.</summary>
        public List<WaitingCall> Take(Predicate<WaitingCall> isTaken)
        {
            var taken = new List<WaitingCall>();
            for (WaitingCall? call = _newest; call is not null;)
            {
                WaitingCall? older = call.Place.Older;
                if (isTaken(call))
                {
                    Remove(call);
                    taken.Add(call);
                }

                call = older;
            }

            return taken;
        }
    }
}
