using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>
/// What callers ask of the front door: to commit a command, and from when on a read is linearizable. It outlives what it is asked of: what a node had not taken when it ended
/// to begin anew is asked again, up to the caller's deadline.
/// </summary>
/// <remarks>Safe for use from any thread.</remarks>
internal sealed class NodeRequests
{
    private static readonly TimeSpan CatchUpInterval = TimeSpan.FromMilliseconds(100);

    private readonly LocalNode _node;
    private readonly TimeSpan _timeout;
    private readonly bool _usesSession;

    /// <summary>Creates it for a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="timeout">How long a request may take.</param>
    /// <param name="usesSession">Whether writes are requests of the node's session.</param>
    public NodeRequests(LocalNode node, TimeSpan timeout, bool usesSession)
    {
        _node = node;
        _timeout = timeout;
        _usesSession = usesSession;
    }

    /// <summary>Commits and applies a command.</summary>
    public Task<CommandResult> SubmitAsync(Command command, CancellationToken cancellationToken) => SubmitAsync(command, static result => result, cancellationToken);

    /// <summary>Commits and applies a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="toResult">Makes the caller's result of what applying gave, or throws: a task less than to await that.</param>
    /// <param name="cancellationToken">Gives up waiting; the command may be applied all the same.</param>
    public Task<TResult> SubmitAsync<TResult>(Command command, Func<CommandResult, TResult> toResult, CancellationToken cancellationToken) => !NodeActivities.HasListeners
        ? CommitAsync(command, toResult, cancellationToken)
        : NodeActivities.TraceAsync(
            command.OperationCase.ToString(),
            (Requests: this, command, toResult, cancellationToken),
            static call => call.Requests.CommitAsync(call.command, call.toResult, call.cancellationToken));

    /// <summary>Waits until a read may begin here: unless it need not be linearizable, this node has then applied all that was committed before.</summary>
    public async Task ConfirmReadAsync(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        _node.ThrowIfStopped();
        if (_node.MayReadNow(consistency))
        {
            return;
        }

        using Activity? activity = NodeActivities.Start("ReadIndex");
        long began = Stopwatch.GetTimestamp();
        for (TimeSpan left = _timeout; ;)
        {
            NodeIncarnation life = _node.Life;
            NodeActors actors = await life.ActorsAsync(left, cancellationToken).ConfigureAwait(false);
            left = Left(began);
            var question = new SubmitRead(left) { Counted = life.Mailbox };
            var answer = (ReadAnswer?)await life.Calls.AskAsync(actors.Parts.Client, question, 0, left, mayHaveHappened: false, cancellationToken).ConfigureAwait(false);
            if (answer is not null && !IsForTheNext(life, answer.Failure))
            {
                if (answer.Failure is not null)
                {
                    throw answer.Failure;
                }

                if (life.LacksData)
                {
                    life.CaughtUp();
                }

                return;
            }

            left = LeftForTheNext(life, began);
        }
    }

    /// <summary>Where the store lacks all that the others have: asks until there is an answer, and by then it is here. Callers may read from then on.</summary>
    /// <param name="life">Whose store.</param>
    public async Task CatchUpAsync(NodeIncarnation life)
    {
        while (life.LacksData && !life.Ended.IsCancellationRequested)
        {
            try
            {
                await ConfirmReadAsync(ReadConsistency.Linearizable, life.Ended).ConfigureAwait(false);

                // Also where no question was needed, because this node leads by a lease and has applied all that is committed.
                life.CaughtUp();
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                // It is no member yet, or there is no quorum.
                await Task.Delay(CatchUpInterval).ConfigureAwait(false);
            }
        }
    }

    private async Task<TResult> CommitAsync<TResult>(Command command, Func<CommandResult, TResult> toResult, CancellationToken cancellationToken)
    {
        _node.ThrowIfStopped();
        if (CommandLimits.Problem(command, _node.Settings.Limits) is { } problem)
        {
            throw problem;
        }

        int bytes = command.CalculateSize();
        long began = Stopwatch.GetTimestamp();
        for (TimeSpan left = _timeout; ;)
        {
            NodeIncarnation life = _node.Life;
            var submission = (Requests: this, life, command, bytes, began, NodeActivities.Current, cancellationToken);
            var answer = (CommandAnswer?)await life.WriteAsync(
                began,
                bytes,
                submission,
                static (s, actors) => s.Requests.Submit(s.life, actors, s.command, s.bytes, s.began, s.Current, s.cancellationToken),
                left,
                cancellationToken).ConfigureAwait(false);
            if (answer is not null && !IsForTheNext(life, answer.Failure))
            {
                CommandResult result = answer.Result ?? throw answer.Failure!;
                HarmonyException? refusal = CommandRefusals.ForAlarm(result) ?? CommandRefusals.ForLease(command, result);
                return refusal is null ? toResult(result) : throw refusal;
            }

            left = LeftForTheNext(life, began);
        }
    }

    private ValueTask<object?> Submit(NodeIncarnation life, NodeActors actors, Command command, int bytes, long began, Activity? activity, CancellationToken cancellationToken)
    {
        TimeSpan left = Left(began);
        var question = new SubmitCommand(command, left) { UsesSession = _usesSession, Counted = (life.Mailbox, bytes), Activity = activity };
        return life.Calls.AskAsync(actors.Parts.Client, question, bytes, left, mayHaveHappened: true, cancellationToken);
    }

    // Refused because the node ends, and nothing was written: the next life can have it.
    private static bool IsForTheNext(NodeIncarnation life, HarmonyException? failure) => failure is NodeStoppedException && life.HasSuccessor;

    private TimeSpan LeftForTheNext(NodeIncarnation life, long began)
    {
        _node.ThrowIfStopped();
        return life.HasSuccessor ? Left(began) : throw life.IsOver();
    }

    private TimeSpan Left(long began) => Stopwatch.GetElapsedTime(began) is var passed && passed < _timeout ? _timeout - passed : TimeSpan.Zero;
}
