namespace HarmonyDB.Requests;

/// <summary>
/// Holds a batch that is due, so that more commands can join it. It does so only as far as batches queue behind other
/// work, and only while commands do join. A lone caller is never held. Pure.
/// </summary>
internal sealed class BatchGathering
{
    /// <summary>The longest wait after a result. A batch may wait twice as long behind one in flight.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(5);

    // The cost of larger commands is in their bytes, which batching does not save.
    private const int MaxCommandBytes = 4 << 10;

    // The mean follows the last few round trips. The least rises slowly, since the path to the leader can change.
    private const int MeanSamples = 8;
    private const int LeastSamples = 1024;

    // Holding needs credit. Each batch earns 1, so holds that gain nothing delay one batch in 32.
    private const int HoldInVain = -32;
    private const int HoldThatPaid = 16;
    private const int MaxCredit = 64;

    private (TimeSpan Mean, TimeSpan Least)? _roundTrip;
    private (int Count, TimeSpan Until) _expected;
    private TimeSpan _sentAt;
    private int _heldCommands;
    private int _credit = HoldInVain;

    private TimeSpan QueueingDelay => _roundTrip is var (mean, least)
        ? new(Math.Clamp((mean - least).Ticks, 0, MaxDelay.Ticks))
        : TimeSpan.Zero;

    /// <summary>A command has arrived.</summary>
    public void Arrived() => _expected.Count = Math.Max(0, _expected.Count - 1);

    /// <summary>Decides until when the waiting commands stay, unless an event comes first; null if they go.</summary>
    public TimeSpan? Hold(int waiting, long bytes, int inFlight, TimeSpan now)
    {
        TimeSpan until = _credit < 0 || waiting >= Batching.MinPipelinedCommands || !AreSmall(waiting, bytes)
            ? TimeSpan.Zero
            : _expected.Count > 0 && now < _expected.Until ? _expected.Until
            : inFlight > 0 ? _sentAt + (2 * QueueingDelay)
            : TimeSpan.Zero;
        if (now < until && _heldCommands == 0)
        {
            _heldCommands = waiting;
        }

        return now < until ? until : null;
    }

    /// <summary>A batch was sent. Its hold has paid if the batch grew by half.</summary>
    public void Sent(SentBatch batch)
    {
        int commands = batch.Commands.Count;
        int earned = _heldCommands == 0 ? 1 : 2 * commands >= 3 * _heldCommands ? HoldThatPaid : HoldInVain;
        _credit = Math.Min(_credit + earned, MaxCredit);
        _sentAt = AreSmall(commands, batch.Bytes) ? batch.SentAt : _sentAt;
        (_heldCommands, _expected) = (0, default);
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
}
