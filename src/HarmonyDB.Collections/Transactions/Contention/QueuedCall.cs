using System.Runtime.ExceptionServices;

namespace HarmonyDB.Collections;

/// <summary>Why the wait of a <see cref="QueuedCall"/> has ended.</summary>
internal enum SlotKind
{
    /// <summary>It is in no queue.</summary>
    Outside,

    /// <summary>It makes an attempt of its own now, and the queue waits for that.</summary>
    Alone,

    /// <summary>A shared commit has decided its result or exception.</summary>
    Served,

    /// <summary>Its body was too slow for a shared commit. It must join again.</summary>
    Dismissed,

    /// <summary>Its time is over. It makes a last attempt, outside of all lines.</summary>
    Late,
}

/// <summary>What a queue gives to a call.</summary>
/// <param name="Kind">What the call does next.</param>
/// <param name="Turn">The turn of its attempt; null for none.</param>
/// <param name="KeepsTurn">Whether its commit leaves that turn to the next call.</param>
/// <param name="ReadsLocally">Whether a member's store is probably current.</param>
internal readonly record struct Slot(
    SlotKind Kind, Turn? Turn = null, bool KeepsTurn = false, bool ReadsLocally = false);

/// <summary>How an attempt has ended that a call has made alone, and what it has done with its turn.</summary>
internal readonly record struct AttemptEnd(AttemptOutcome Outcome, TurnUse Use);

/// <summary>A transaction in a <see cref="CommitQueue"/>. Its caller and its queue use it in turns.</summary>
internal abstract class QueuedCall
{
    private const int MaxKeys = 8;
    private const int MaxValueBytes = 4096;

    private static readonly AsyncLocal<QueuedCall?> Running = new();

    private readonly ExecutionContext? _context = ExecutionContext.Capture();
    private volatile bool _isInBody;
    private Task _sharedRun = Task.CompletedTask;

    protected QueuedCall() => Place = new(this);

    /// <summary>Whether the caller runs in a body that a queue waits for, and so must not wait for any.</summary>
    public static bool IsNested => Running.Value is { _isInBody: true };

    public required CancellationToken Token { get; init; }

    public required TransactionAdmission? Admission { get; init; }

    /// <summary>Whether it has joined before its first attempt, and no later call of its line may pass it.</summary>
    public bool KeepsOrder { get; init; }

    /// <summary>Those of its last attempt.</summary>
    public Line[] Lines { get; set; } = [];

    /// <summary>Some small keys that it will probably read.</summary>
    public byte[][] Keys { get; private set; } = [];

    /// <summary>The most calls that may share its commit, itself included.</summary>
    public int MaxCalls { get; set; } = SharedCommit.MaxCalls;

    /// <summary>How many of its attempts in a queue have conflicted.</summary>
    public int Losses { get; private set; }

    /// <summary>How many of those had a turn.</summary>
    public int LossesInTurn { get; private set; }

    public bool IsInBody => _isInBody;

    /// <summary>Whether its caller has yet to wait for <see cref="Next"/>. Only the caller uses it.</summary>
    public bool IsQueued { get; set; }

    /// <summary>The queue that it has joined; null if it is in none.</summary>
    public CommitQueue? Queue { get; set; }

    /// <summary>The timestamp at which it has joined that.</summary>
    public long Joined { get; set; }

    /// <summary>The lines that lead other transactions to that queue.</summary>
    public Line[] Claimed { get; set; } = [];

    /// <summary>It is in a list while the call waits.</summary>
    public LinkedListNode<QueuedCall> Place { get; }

    /// <summary>Ends its wait.</summary>
    public TaskCompletionSource<Slot> Next { get; set; } = null!;

    /// <summary>Ends the queue's wait for an attempt that it makes alone.</summary>
    public TaskCompletionSource<AttemptEnd> Attempt { get; set; } = null!;

    /// <summary>Completes when its body no longer runs for a shared commit. It never fails.</summary>
    public Task SharedRun => Volatile.Read(ref _sharedRun);

    /// <summary>Its attempt in a shared commit.</summary>
    public Transaction? Shared { get; set; }

    /// <summary>What its caller gets in place of that attempt's result; null for nothing.</summary>
    public ExceptionDispatchInfo? Error { get; set; }

    /// <summary>Learns from an attempt what the next one will need.</summary>
    public void Learn(Transaction attempt)
    {
        Lines = attempt.Lines.IsEmpty ? Lines : [.. attempt.Lines.All];
        Keys = [.. attempt.Reads.KeysUpTo(MaxValueBytes).Take(MaxKeys)];
        MaxCalls = SharedCommit.CanHold(attempt) ? MaxCalls : 1;
    }

    public void CountLoss(bool hadTurn)
    {
        Losses++;
        LossesInTurn += hadTurn ? 1 : 0;
    }

    /// <summary>Marks the rest of the calling async method as its body, until <see cref="EndBody"/>.</summary>
    public void BeginBody()
    {
        Running.Value = this;
        _isInBody = true;
    }

    public void EndBody() => _isInBody = false;

    /// <summary>Runs the body for a shared commit, in its caller's context. It never throws.</summary>
    public async ValueTask RunSharedAsync(Transaction tx)
    {
        if (_context is not null)
        {
            ExecutionContext.Restore(_context);
        }

        // The exchange comes before the look at the token, so a caller that cancels cannot miss a running body.
        var run = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Interlocked.Exchange(ref _sharedRun, run.Task);
        Error = null;
        BeginBody();
        try
        {
            Token.ThrowIfCancellationRequested();
            await RunBodyAsync(tx).ConfigureAwait(false);
            Token.ThrowIfCancellationRequested();
        }
        catch (Exception e)
        {
            Error = ExceptionDispatchInfo.Capture(e);
        }

        EndBody();
        run.SetResult();
    }

    protected abstract ValueTask RunBodyAsync(Transaction tx);
}

/// <summary>A queued call with its body and result.</summary>
internal sealed class QueuedCall<T>(Func<Transaction, ValueTask<T>> body) : QueuedCall
{
    /// <summary>That of its last attempt in a shared commit.</summary>
    public T? Result { get; private set; }

    protected override async ValueTask RunBodyAsync(Transaction tx) => Result = await body(tx).ConfigureAwait(false);
}
