namespace HarmonyDB.Requests;

/// <summary>
/// Delays a batch that is due, so that more commands can join it. The delay is about the time that batches spend queued
/// anyway, and it is used only while it makes batches larger. A caller that writes one command at a time is never
/// delayed. Pure.
/// </summary>
internal sealed class BatchGathering
{
    /// <summary>
    /// The longest wait for new commands after a batch was applied. While another batch is in flight, the wait may be
    /// twice as long.
    /// </summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(5);

    // The cost of larger commands is in their bytes, which batching does not save.
    private const int MaxCommandBytes = 4 << 10;

    // The mean follows the last few round trips. The least rises slowly, since the path to the leader can change.
    private const int MeanSamples = 8;
    private const int LeastSamples = 1024;

    // Delay batches only while that makes them larger. Otherwise try once in 33: a batch is held only while the credit
    // is not negative, and it takes 32 batches without a hold to make up for a useless one.
    private const int CreditForUselessHold = -32;
    private const int CreditForUsefulHold = 4;
    private const int CreditWithoutHold = 1;
    private const int MaxCredit = 64;

    private (TimeSpan Mean, TimeSpan Least)? _roundTrip;
    private (int Count, TimeSpan Until) _expected;
    private TimeSpan _sentAt;
    private (int Commands, TimeSpan Since)? _held;
    private int _credit = CreditForUselessHold;

    private TimeSpan QueueingDelay => _roundTrip is var (mean, least)
        ? new(Math.Clamp((mean - least).Ticks, 0, MaxDelay.Ticks))
        : TimeSpan.Zero;

    /// <summary>A command has arrived.</summary>
    public void Arrived() => _expected.Count = Math.Max(0, _expected.Count - 1);

    /// <summary>
    /// Returns until when the waiting commands are held back, or null to send them now. Ask again after each event.
    /// </summary>
    public TimeSpan? Hold(int waiting, long bytes, int inFlight, TimeSpan now)
    {
        TimeSpan until = HoldDeadline(waiting, bytes, inFlight, now);
        if (now >= until)
        {
            return null;
        }

        _held ??= (waiting, now);
        return until;
    }

    /// <summary>A batch was sent.</summary>
    public void Sent(SentBatch batch)
    {
        _credit = Math.Min(_credit + CreditFor(batch), MaxCredit);
        if (AreSmall(batch.Commands.Count, batch.Bytes))
        {
            _sentAt = batch.SentAt;
        }

        _held = null;
        _expected = default;
    }

    /// <summary>A batch was applied. Under a steady load, as many new commands arrive soon.</summary>
    public void Applied(SentBatch batch, TimeSpan now)
    {
        if (!AreSmall(batch.Commands.Count, batch.Bytes))
        {
            return;
        }

        TimeSpan took = now - batch.SentAt;
        (TimeSpan mean, TimeSpan least) = _roundTrip ?? (took, took);
        least = took < least ? took : least + ((took - least) / LeastSamples);
        _roundTrip = (mean + ((took - mean) / MeanSamples), least);
        _expected = _expected.Count > 0 && now < _expected.Until
            ? (_expected.Count + batch.Commands.Count, _expected.Until)
            : (batch.Commands.Count, now + QueueingDelay);
    }

    private static bool AreSmall(int commands, long bytes) => bytes <= (long)commands * MaxCommandBytes;

    private TimeSpan HoldDeadline(int waiting, long bytes, int inFlight, TimeSpan now)
    {
        if (_credit < 0 || waiting >= Batching.MinPipelinedCommands || !AreSmall(waiting, bytes))
        {
            return TimeSpan.Zero;
        }

        // The callers of the last batches are about to send their next commands.
        if (_expected.Count > 0 && now < _expected.Until)
        {
            return _expected.Until;
        }

        // The batch would only queue behind those in flight.
        if (inFlight > 0)
        {
            return _sentAt + (2 * QueueingDelay);
        }

        return TimeSpan.Zero;
    }

    private int CreditFor(SentBatch batch)
    {
        if (_held is not { } held)
        {
            return CreditWithoutHold;
        }

        return WasWorthHolding(batch, held.Commands, held.Since) ? CreditForUsefulHold : CreditForUselessHold;
    }

    // The batch grew by half. A long wait for that is worthwhile only if most of a round trip is queueing.
    private bool WasWorthHolding(SentBatch batch, int heldCommands, TimeSpan heldSince) =>
        2 * batch.Commands.Count >= 3 * heldCommands
        && _roundTrip is var (mean, least)
        && (batch.SentAt - heldSince <= mean / 4 || mean >= 2 * least);
}
