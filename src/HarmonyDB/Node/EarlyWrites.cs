using HarmonyDB.Client;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>
/// Writes that came before the actors of a node's life were there: they go to the front door in the order in which they began, and before all that come later. A caller who
/// sends one after the other without waiting for answers finds them carried out in this order.
/// </summary>
/// <remarks>Safe for use from any thread. Bounded by <see cref="ClientMailbox"/>, as what is sent to the front door.</remarks>
internal sealed class EarlyWrites
{
    private readonly ClientMailbox _mailbox;
    private readonly Lock _gate = new();
    private readonly SortedDictionary<(long BeganAt, int Number), Waiting> _waiting = [];
    private HarmonyException? _end;
    private NodeActors? _actors;
    private int _last;

    /// <summary>Creates it without writes.</summary>
    /// <param name="mailbox">Counts what waits here until its turn comes.</param>
    public EarlyWrites(ClientMailbox mailbox)
    {
        _mailbox = mailbox;
    }

    /// <summary>The actors, once those that came before them are handed over: from then on nobody need wait.</summary>
    public NodeActors? Actors => Volatile.Read(ref _actors);

    /// <summary>Asks the front door when its turn comes.</summary>
    /// <param name="beganAt">When the caller began, as <see cref="System.Diagnostics.Stopwatch.GetTimestamp"/> has it: one that had begun in an earlier life goes first.</param>
    /// <param name="bytes">Size of the command.</param>
    /// <param name="ask">Sends the question without waiting for anything, and gives what will be answered.</param>
    /// <param name="timeout">How long to wait for the turn.</param>
    /// <param name="cancellationToken">Gives up waiting for it.</param>
    /// <returns>The answer.</returns>
    /// <exception cref="TimeoutException">The turn did not come in time, and nothing was sent.</exception>
    /// <exception cref="TooManyRequestsException">There is no room.</exception>
    /// <exception cref="HarmonyException">The life ended before it had actors.</exception>
    public async ValueTask<object?> AskAsync(long beganAt, int bytes, Func<NodeActors, ValueTask<object?>> ask, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var waiting = new Waiting(bytes, ask);
        (long BeganAt, int Number) turn;
        lock (_gate)
        {
            if (_end is not null)
            {
                throw _end;
            }

            turn = (beganAt, _last++);
            if (_actors is not null)
            {
                waiting.Ask(_actors);
            }
            else
            {
                _mailbox.Enter(bytes);
                _waiting.Add(turn, waiting);
            }
        }

        try
        {
            await waiting.Asked.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            lock (_gate)
            {
                if (_waiting.Remove(turn))
                {
                    _mailbox.Leave(bytes);
                    throw;
                }
            }
        }

        return await (await waiting.Asked.ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>The actors are there.</summary>
    public void Begin(NodeActors actors)
    {
        lock (_gate)
        {
            foreach (Waiting waiting in _waiting.Values)
            {
                _mailbox.Leave(waiting.Bytes);
                waiting.Ask(actors);
            }

            _waiting.Clear();
            Volatile.Write(ref _actors, actors);
        }
    }

    /// <summary>The life has ended. Whoever waits still will get no actors.</summary>
    /// <param name="reason">What they are told.</param>
    public void End(HarmonyException reason)
    {
        lock (_gate)
        {
            _end = _actors is null ? reason : null;
            foreach (Waiting waiting in _waiting.Values)
            {
                waiting.End(reason);
            }

            _waiting.Clear();
        }
    }

    private sealed class Waiting(int bytes, Func<NodeActors, ValueTask<object?>> ask)
    {
        private readonly TaskCompletionSource<Task<object?>> _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Bytes => bytes;

        public Task<Task<object?>> Asked => _asked.Task;

        public void Ask(NodeActors actors)
        {
            try
            {
                _asked.SetResult(ask(actors).AsTask());
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                _asked.SetException(e);
            }
        }

        public void End(HarmonyException reason) => _asked.SetException(reason);
    }
}
