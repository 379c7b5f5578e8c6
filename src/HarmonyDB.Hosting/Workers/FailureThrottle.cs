using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>
/// Makes a worker that fails everything take less, until its next success. The items may be at fault instead of the
/// node, so it slows down only a little unless other nodes complete items. Thread-safe.
/// </summary>
internal sealed class FailureThrottle(QueueStore queue)
{
    private const int MinFailures = 2;
    private const int MaxFailures = 8;

    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SuccessCountsFor = TimeSpan.FromMinutes(1);

    private readonly Lock _changing = new();
    private CancellationTokenSource? _watching;
    private int _failures;
    private long _othersSucceeded;

    /// <summary>Whether it fails while others succeed. It then takes one item at a time.</summary>
    public bool FailsAlone => IsFailing && queue.Now - Volatile.Read(ref _othersSucceeded) < SuccessCountsFor.Ticks;

    /// <summary>How long it leaves due items to other nodes.</summary>
    public TimeSpan Pause => FailsAlone ? LongPause : IsFailing ? ShortPause : TimeSpan.Zero;

    private bool IsFailing => Volatile.Read(ref _watching) is not null;

    /// <summary>Counts a failure of a worker with so many slots.</summary>
    public void Failed(int slots)
    {
        lock (_changing)
        {
            if (_watching is null && ++_failures >= Math.Clamp(slots, MinFailures, MaxFailures))
            {
                (_othersSucceeded, _watching) = (0, new CancellationTokenSource());
                CancellationToken token = _watching.Token;
                _ = Background.RunAsync(() => WatchAsync(token));
            }
        }
    }

    public void Reset()
    {
        lock (_changing)
        {
            _ = _watching?.CancelAsync();
            (_failures, _watching) = (0, null);
        }
    }

    // An item that a worker held, and that goes without a new dead letter, is done.
    private async Task WatchAsync(CancellationToken token)
    {
        var keys = KeyRange.Of(queue.Keys.Prefix);
        var request = new WatchRequest(keys.Start, keys.End) { PreviousKeyValues = true };
        while (!token.IsCancellationRequested)
        {
            try
            {
                await foreach (WatchResponse response in queue.Runner.Database.WatchAsync(request, token)
                    .ConfigureAwait(false))
                {
                    if (response.Events.Count(RemovesAHeldItem) > response.Events.Count(AddsADeadLetter))
                    {
                        Volatile.Write(ref _othersSucceeded, queue.Now);
                    }
                }
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException or ObjectDisposedException)
            {
                // The claimer reports an outage.
            }

            await Task.Delay(LongPause, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool RemovesAHeldItem(WatchEvent change) => change is { Type: WatchEventType.Delete, Previous: { } receipt }
        && receipt.Key.Span.StartsWith(queue.Keys.Entries) && ItemNotes.Parse(receipt.Value.Span).Holder.Length > 0;

    private bool AddsADeadLetter(WatchEvent change) =>
        change.Type == WatchEventType.Put && change.KeyValue.Key.Span.StartsWith(queue.Keys.DeadLetters);
}
