using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Requests;

/// <summary>
/// Logs slow writes and linearizable reads with their stages. It writes at most one line a second, about the slowest
/// operation since the last line, with the number of others. While nothing is slow it costs one comparison for each
/// batch.
/// </summary>
/// <remarks>For one thread, and without a clock of its own.</remarks>
internal sealed class SlowOperations : IBrokerObserver
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly NodeLog _log;
    private readonly LoadReport _load;
    private readonly TimeSpan _threshold;
    private Action<int>? _logSlowest;
    private TimeSpan _slowest;
    private int _count;
    private TimeSpan _nextLineAt;

    /// <summary>Creates the log of slow operations.</summary>
    /// <param name="log">Where the lines go.</param>
    /// <param name="threshold">The duration from which an operation is slow; null to log none.</param>
    public SlowOperations(NodeLog log, TimeSpan? threshold)
    {
        _log = log;
        _load = new LoadReport(log);
        _threshold = threshold ?? TimeSpan.MaxValue;
    }

    /// <summary>Whether a line is pending for a later <see cref="Tick"/>.</summary>
    public bool IsPending => _logSlowest is not null;

    /// <summary>A batch of writes was applied.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="results">The results of its commands.</param>
    /// <param name="times">
    /// The times of its stages if this node leads. Otherwise null, and the leader's log has them.
    /// </param>
    /// <param name="now">The time.</param>
    public void Applied(SentBatch batch, IReadOnlyList<CommandResult> results, BatchTimes? times, TimeSpan now)
    {
        NodeActivities.Applied(batch, times, now);
        TimeSpan arrivedAt = batch.Commands.Count > 0 ? batch.Commands[0].ArrivedAt : batch.SentAt;
        if (now - arrivedAt >= _threshold)
        {
            Add(now - arrivedAt, Describe(batch, results, times, arrivedAt, now), now);
        }
    }

    /// <summary>Linearizable reads may proceed.</summary>
    /// <param name="arrivedAt">When the first of them arrived.</param>
    /// <param name="askedAt">When the read index was requested.</param>
    /// <param name="indexKnownAt">When the read index arrived.</param>
    /// <param name="now">The current time, at which this node has applied the read index.</param>
    public void Confirmed(TimeSpan arrivedAt, TimeSpan askedAt, TimeSpan indexKnownAt, TimeSpan now)
    {
        if (now - arrivedAt >= _threshold)
        {
            Add(now - arrivedAt, Describe(arrivedAt, askedAt, indexKnownAt, now), now);
        }
    }

    /// <summary>A write failed. A slow failure is usually a timeout.</summary>
    /// <param name="command">The write.</param>
    /// <param name="now">The time.</param>
    public void Failed(PendingCommand command, TimeSpan now)
    {
        TimeSpan took = now - command.ArrivedAt;
        if (took >= _threshold)
        {
            int handedOver = command.SendCount;
            Add(
                took,
                others => _log.SlowFailedWrite(
                    command.Command.OperationCase.ToString(), took.TotalMilliseconds, handedOver,
                    KeyBytes(command.Command), command.Bytes, others),
                now);
        }
    }

    /// <summary>Linearizable reads timed out.</summary>
    /// <param name="arrivedAt">When the first of them arrived.</param>
    /// <param name="now">The time.</param>
    public void Unconfirmed(TimeSpan arrivedAt, TimeSpan now)
    {
        TimeSpan took = now - arrivedAt;
        if (took >= _threshold)
        {
            Add(took, others => _log.SlowFailedRead(took.TotalMilliseconds, others), now);
        }
    }

    /// <inheritdoc/>
    public void Rejected(object sender, string problem) => _log.BatchRefused(((IActorRef)sender).Path, problem);

    /// <inheritdoc/>
    public void Waiting(IReadOnlyList<WaitingLine<PendingCommand>> lanes, TimeSpan now) => _load.Observe(lanes, now);

    /// <summary>Writes the pending line if it is due.</summary>
    public void Tick(TimeSpan now)
    {
        if (_logSlowest is { } tell && now >= _nextLineAt)
        {
            tell(_count - 1);
            _logSlowest = null;
            _slowest = default;
            _count = 0;
            _nextLineAt = now + Interval;
        }
    }

    private void Add(TimeSpan took, Action<int> tell, TimeSpan now)
    {
        _log.Metrics.SlowOperation();
        _count++;
        if (took > _slowest)
        {
            _logSlowest = tell;
            _slowest = took;
        }

        Tick(now);
    }

    private static int KeyBytes(Command? command) => command switch
    {
        { Put: { } put } => put.Key.Length,
        { DeleteRange: { } delete } => delete.Key.Length,
        _ => 0,
    };

    private Action<int> Describe(
        SentBatch batch, IReadOnlyList<CommandResult> results, BatchTimes? times, TimeSpan arrivedAt, TimeSpan now)
    {
        // The oldest command represents its batch. For a forwarded batch, only the fact that it was forwarded is known.
        PendingCommand? oldest = batch.Commands.Count > 0 ? batch.Commands[0] : null;
        string operation = oldest?.Command.OperationCase.ToString() ?? "Forwarded batch";
        int keyBytes = KeyBytes(oldest?.Command);
        long bytes = oldest?.Bytes ?? batch.Bytes;
        long revision = results.Count > 0 ? results[0].Revision : 0;
        double total = (now - arrivedAt).TotalMilliseconds;
        if (times is not { } known)
        {
            double queue = (batch.SentAt - arrivedAt).TotalMilliseconds;
            return others => _log.SlowForwardedWrite(
                operation, total, queue, total - queue, keyBytes, bytes, revision, results.Count, others);
        }

        var stages = WriteStages.Of(arrivedAt, known, now);
        return others => _log.SlowWrite(
            operation,
            total,
            stages.Queue.TotalMilliseconds,
            stages.Flush.TotalMilliseconds,
            stages.Replicate.TotalMilliseconds,
            stages.Apply.TotalMilliseconds,
            keyBytes,
            bytes,
            revision,
            results.Count,
            others);
    }

    private Action<int> Describe(TimeSpan arrivedAt, TimeSpan askedAt, TimeSpan indexKnownAt, TimeSpan now) =>
        others => _log.SlowRead(
            (now - arrivedAt).TotalMilliseconds,
            (askedAt - arrivedAt).TotalMilliseconds,
            (indexKnownAt - askedAt).TotalMilliseconds,
            (now - indexKnownAt).TotalMilliseconds,
            others);
}
