using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>
/// Passes all of a leader's batches to its replica, in order, as far as there is space for them beside those in flight.
/// It runs in <see cref="ClientActor"/>.
/// </summary>
/// <param name="admission">Judges each batch.</param>
/// <param name="propose">Sends a batch to the replica, which reports exactly one outcome.</param>
/// <param name="reject">Reports the outcome of a batch that was not proposed.</param>
/// <param name="wakeAfter">Has <see cref="Advance"/> called when a task has ended.</param>
internal sealed class SpaceGate(
    ISpaceAdmission admission, Action<ProposeBatch> propose, Action<CompleteBatchEffect> reject, Action<Task> wakeAfter)
{
    /// <summary>How long a batch may wait. A stalled store must not hold up the batches behind it.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly Queue<(ProposeBatch Batch, TimeSpan Since)> _waiting = new();
    private readonly Dictionary<ulong, SpaceVerdict> _pending = [];
    private long _pendingBytes;
    private Task<SpaceVerdict>? _judging;
    private long _judgedBesideBytes;

    /// <summary>Whether no batch waits. Otherwise call <see cref="Advance"/> after each outcome and tick.</summary>
    public bool IsIdle => _waiting.Count == 0;

    /// <summary>Takes a batch.</summary>
    public void Add(ProposeBatch batch, TimeSpan now)
    {
        _waiting.Enqueue((batch, now));
        Advance(now);
    }

    /// <summary>Takes a batch's outcome, and returns it as its sender expects it.</summary>
    public CompleteBatchEffect Complete(CompleteBatchEffect done)
    {
        _pending.Remove(done.BatchId, out SpaceVerdict verdict);
        _pendingBytes -= verdict.CostBytes;
        return verdict.Exemption is { } exemption ? done with { Results = exemption.ResultsOf(done.Results) } : done;
    }

    /// <summary>Proposes or rejects the batches that need not wait any longer.</summary>
    public void Advance(TimeSpan now)
    {
        while (_waiting.TryPeek(out (ProposeBatch Batch, TimeSpan Since) first) && Judge(first.Batch) is { } verdict)
        {
            if (verdict.Decision == SpaceDecision.Admit)
            {
                Propose(_waiting.Dequeue().Batch, verdict);
            }
            else if (verdict.Decision == SpaceDecision.Reject || now - first.Since >= MaxWait)
            {
                reject(new CompleteBatchEffect(_waiting.Dequeue().Batch.BatchId, BatchOutcome.DiskFull, []));
            }
            else if (_judgedBesideBytes == _pendingBytes)
            {
                return;
            }
        }
    }

    // Null while the disk is read.
    private SpaceVerdict? Judge(ProposeBatch batch)
    {
        if (_judging is null)
        {
            _judgedBesideBytes = _pendingBytes;
            ValueTask<SpaceVerdict> verdict = admission.JudgeAsync(batch.Payload, _pendingBytes);
            if (verdict.IsCompleted)
            {
                return verdict.Result;
            }

            wakeAfter(_judging = verdict.AsTask());
        }
        else if (_judging is { IsCompleted: true } judged)
        {
            _judging = null;
            return judged.GetAwaiter().GetResult();
        }

        return null;
    }

    private void Propose(ProposeBatch batch, SpaceVerdict verdict)
    {
        _pending.Add(batch.BatchId, verdict);
        _pendingBytes += verdict.CostBytes;
        if (verdict.Exemption is { } exemption)
        {
            // With a ticket, a follower would take the results from its own store, those of the alarms included.
            batch = batch with
            {
                Payload = exemption.Payload,
                OnlyIn = batch.OnlyIn == default ? verdict.Term : batch.OnlyIn,
                Place = batch.Place is { } place ? place with { Ticket = null } : null,
            };
        }

        propose(batch);
    }
}
