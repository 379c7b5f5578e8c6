using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>
/// Writes restore points into the log. Normally the leader does that. If it does not, for example because its settings
/// have no archive, a follower writes points without a time, so that the writes are still uploaded.
/// </summary>
/// <remarks>One call at a time. Any thread may read the property.</remarks>
internal sealed class PointWriter(ArchiveSource source, ArchiveClock clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    // Points that were taken before the store's clock was read.
    private readonly Queue<(AppliedState State, ArchiveClock.Reading Time)> _waiting = new();

    // The newest point in the log or in that queue, and when this member first saw it.
    private RestorePoint? _last;
    private TimeSpan _lastAt;
    private Term _term;
    private bool _isTermNew;
    private TimeSpan? _dueSince;
    private ulong _stoodInAt;

    /// <summary>Whether this follower has logged the newest point in the leader's place.</summary>
    public bool IsStandingIn { get; private set; }

    private TimeSpan MaxWaitForClock => (2 * source.Options.UploadInterval) + Interval;

    /// <summary>Logs a point if one is due.</summary>
    /// <param name="isStopping">Whether the node stops. A leader then logs one at once.</param>
    /// <param name="token">Cancels it.</param>
    public async Task StepAsync(bool isStopping, CancellationToken token)
    {
        (ReplicaView view, AppliedState state) = (source.Node.View, source.Read());
        Observe(view, state);
        if (view.IsLeader)
        {
            await LeadAsync(isStopping || IsDue(state), isStopping, token).ConfigureAwait(false);
        }
        else if (!view.Leader.IsNone && IsDue(state))
        {
            await StandInAsync(state, token).ConfigureAwait(false);
        }
    }

    // The time is taken after the state, and rounded up: a point holds nothing that is later than its time.
    private static RestorePoint PointOf(AppliedState state, ArchiveClock.Reading time, bool isDated) => new()
    {
        Index = state.Index,
        Hash = state.Hash,
        Time = (isDated ? 1 : -1) * (time.Time.ToUnixTimeMilliseconds() + 1),
    };

    private void Observe(ReplicaView view, AppliedState state)
    {
        if (view.Term != _term)
        {
            _term = view.Term;
            _isTermNew = true;
            _last = null;
            _dueSince = null;
            _stoodInAt = 0;
            _waiting.Clear();
        }

        if (state.Record.Point is { } logged && !(logged.Index < _last?.Index) && !logged.Equals(_last)
            && _waiting.Count == 0)
        {
            _last = logged;
            _lastAt = source.Node.Clock();
            _dueSince = null;
        }

        IsStandingIn = state.Record.Point is { IsDated: false } point && point.Index == _stoodInAt;
    }

    private bool IsDue(AppliedState state) => _last is null || state.Record.FlushIndex > _last.Index
        || source.Node.Clock() - _lastAt >= (state.Hash == _last.Hash ? IdleInterval : Interval);

    private async Task LeadAsync(bool isDue, bool isStopping, CancellationToken token)
    {
        if (_isTermNew || isStopping)
        {
            // The leader may not have applied all that its predecessor or a follower acknowledged.
            await source.CatchUpAsync(token).ConfigureAwait(false);
        }

        bool isClockCorrected = _last is { IsDated: false } && clock.IsRight(clock.Read()) == true;
        if (isDue || _isTermNew || isClockCorrected)
        {
            (AppliedState state, ArchiveClock.Reading time) = (source.Read(), clock.Read());
            _waiting.Enqueue((state, time));
            _last = PointOf(state, time, clock.IsRight(time) != false);
            _lastAt = source.Node.Clock();
            _isTermNew = false;
        }

        while (_waiting.TryPeek(out (AppliedState State, ArchiveClock.Reading Time) next))
        {
            bool? isRight = clock.IsRight(next.Time);
            if (isRight is null && !isStopping
                && TimeProvider.System.GetElapsedTime(next.Time.Timestamp) < MaxWaitForClock)
            {
                return;
            }

            await LogAsync(PointOf(next.State, next.Time, isRight == true), token).ConfigureAwait(false);
            _waiting.Dequeue();
        }
    }

    private async Task StandInAsync(AppliedState state, CancellationToken token)
    {
        _dueSince ??= source.Node.Clock();
        if (IsStandingIn || source.Node.Clock() - _dueSince >= source.Patience + (3 * Interval))
        {
            // This member may merely be behind.
            await source.CatchUpAsync(token).ConfigureAwait(false);
            if (source.Read() is var current && Equals(current.Record.Point, state.Record.Point))
            {
                await LogAsync(PointOf(current, clock.Read(), isDated: false), token).ConfigureAwait(false);
                _stoodInAt = current.Index;
            }
        }
    }

    private Task LogAsync(RestorePoint point, CancellationToken token) =>
        source.MarkAsync(new MarkCommand { Point = point }, token);
}
