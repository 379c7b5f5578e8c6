using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// What a cluster does by itself from time to time, so that nothing grows for ever and nothing goes wrong unnoticed: on the leader it proposes compactions, the end of sessions and
/// checks of the state's hash, each for its term alone (R39); on every node it reports that hash, compares it with the others', and now and then reads its whole store to see
/// whether it is what its record says. Each also tells all how it is, by its alarms.
/// </summary>
internal sealed class HousekeepingActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    // As a client's: a batch lives as long as the longest of its commands, and a report that is lost is missed in one check only.
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AlarmTimeout = TimeSpan.FromSeconds(1);

    private readonly HousekeepingSettings _settings;
    private readonly IActorRef _client;
    private readonly AutoCompaction _compaction;
    private readonly SessionExpiry _sessions;
    private readonly StreamUpkeep _streams;
    private readonly SpaceMonitor _space;
    private readonly HashComparison _comparison = new();
    private readonly OwnAlarms _alarms = new();
    private readonly NodeLog _log = NodeLog.Of(Context);
    private LeaderKnown? _leader;
    private ulong _lastProposal;
    private bool _isProposing;
    private bool _isScanning;
    private bool _isSecondScan;
    private bool _hasFailed;
    private TimeSpan _checkedAt;
    private TimeSpan _scannedAt;
    private StateSummary? _checked;

    /// <summary>Creates the actor.</summary>
    /// <param name="settings">What it needs.</param>
    /// <param name="client">The ClientActor of this node.</param>
    public HousekeepingActor(HousekeepingSettings settings, IActorRef client)
    {
        _settings = settings;
        _client = client;
        _compaction = new AutoCompaction(settings.Compaction);
        _sessions = new SessionExpiry(settings.SessionsExpireAfter);
        _streams = new StreamUpkeep(settings.UploadTimeout);
        _space = new SpaceMonitor(settings.QuotaBytes, settings.Compaction.Mode != CompactionMode.Off);
        _checkedAt = _scannedAt = settings.Clock();

        Receive<LeaderKnown>(leader =>
        {
            _isProposing &= leader.IsSelf && leader.Term == _leader?.Term;
            _leader = leader;
        });
        Receive<ClockTick>(_ =>
        {
            try
            {
                Tick();
            }
            catch (TooManyReadersException)
            {
                // Clients have all the readers of the store; the next tick is soon.
            }
        });
        Receive<ForwardedBatchAnswer>(Settled);
        Receive<HashesReported>(Compare);
        Receive<CommandAnswer>(_ =>
        {
            // A report that did not get into the log is missing from this check, and there will be another; alarms are told again.
        });
        Receive<ScanDone>(Scanned);
        Receive<PartFailed>(failed => Context.Parent.Tell(failed));
        Receive<Status.Failure>(ScanFailed);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Props of this actor.</summary>
    public static Props Props(HousekeepingSettings settings, IActorRef client) =>
        Akka.Actor.Props.Create(() => new HousekeepingActor(settings, client)).WithMailbox(NodeDispatchers.Mailbox);

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer("tick", ClockTick.Instance, TickInterval);

    private void Tick()
    {
        TimeSpan now = _settings.Clock();
        ulong applied;
        KeyspaceState state;
        AlarmSet alarms;
        List<Command> streamCommands;
        using (ReadTransaction read = _settings.BeginRead())
        {
            (applied, state, alarms) = (read.Mark, KeyspaceReader.State(read), AlarmSet.Read(read));
            streamCommands = _streams.Due(now, read);
            CheckSpace(now, read, alarms);
        }

        foreach (AlarmCommand change in _alarms.Due(now, _settings.Members().Self, _settings.Health(), alarms, _leader is { IsSelf: true }))
        {
            _client.Tell(new SubmitCommand(new Command { Alarm = change }, ReportTimeout));
        }

        _compaction.Observe(now, state.Revision);
        _sessions.Observe(now, applied);
        Scan(now);
        if (_leader is { IsSelf: true } && !_isProposing
            && Due(now, state, streamCommands) is { Commands.Count: > 0 } batch)
        {
            Propose(batch);
        }
    }

    private void CheckSpace(TimeSpan now, ReadTransaction read, AlarmSet alarms)
    {
        StoreSpace space = _settings.Space();
        (long keys, long changes) = HistorySize.Count(read);
        if (_space.ShouldWarn(now, space, keys, changes, StreamTotals.Of(read).StoredBytes))
        {
            _log.HistoryFillsStore(space.UsedBytes >> 20, changes, keys);
        }

        if (_space.QuotaAlarm(space, _settings.Members().Self, alarms) is { } alarm && _leader is not null)
        {
            _log.QuotaExceeded(space.FileBytes, _settings.QuotaBytes);
            _client.Tell(new SubmitCommand(new Command { Alarm = alarm }, AlarmTimeout));
        }
    }

    private CommandBatch Due(TimeSpan now, KeyspaceState state, List<Command> streamCommands)
    {
        // First, as no reader of the store may be free: then nothing of the rest may count as proposed.
        ulong? unusedSince = _sessions.Due(now, ReadSessions);
        var batch = new CommandBatch { Commands = { streamCommands } };
        if (_compaction.Due(now, state.Revision, state.CompactedRevision) is { } revision)
        {
            _compaction.Proposed(now);
            _log.Compacting(revision);
            batch.Commands.Add(new Command { Compact = new CompactCommand { Revision = revision } });
        }
        else if (state.IsSweeping)
        {
            batch.Commands.Add(new Command { Compact = new CompactCommand { SweepOnly = true } });
        }

        if (unusedSince is not null)
        {
            batch.Commands.Add(new Command { SessionExpire = new SessionExpireCommand { UnusedSince = unusedSince.Value } });
        }

        // A cluster that does nothing is left in peace.
        StateSummary summary = StateHashReport.Of(0, state).Content;
        if (_settings.HashCheck.Enabled && now - _checkedAt >= _settings.HashCheck.Interval && summary != _checked)
        {
            (_checkedAt, _checked) = (now, summary);
            batch.Commands.Add(new Command { HashCheck = new HashCheckCommand() });
        }

        return batch;
    }

    private List<(ulong Id, SessionRecord Record)> ReadSessions()
    {
        using ReadTransaction read = _settings.BeginRead();
        return SessionReader.All(read);
    }

    private void Propose(CommandBatch batch)
    {
        _isProposing = true;
        _client.Tell(new ProposeInTerm(_leader!.Term, ++_lastProposal, batch.ToByteArray()));
    }

    // What a compaction leaves to be done goes on at once, an entry at a time, so that others' entries come between.
    private void Settled(ForwardedBatchAnswer answer)
    {
        if (answer.BatchId != _lastProposal)
        {
            return;
        }

        _isProposing = false;
        if (answer.Outcome != BatchOutcome.Applied)
        {
            // Nothing need be written any more for what was not compared to be due again.
            _checked = null;
        }

        var next = new CommandBatch();
        if (answer.Results.Any(r => r.SweepUnfinished))
        {
            next.Commands.Add(new Command { Compact = new CompactCommand { SweepOnly = true } });
        }

        if (answer.Results.Any(r => r.Stream?.Outcome == StreamResult.Types.Outcome.Unfinished))
        {
            next.Commands.Add(StreamUpkeep.Sweep);
        }

        if (_leader is { IsSelf: true } && next.Commands.Count > 0)
        {
            Propose(next);
        }
    }

    private void Compare(HashesReported reported)
    {
        (ulong self, IReadOnlyCollection<ulong> voters) = _settings.Members();
        if (_comparison.Take(reported.Reports) is { } own && self != 0)
        {
            _client.Tell(new SubmitCommand(new Command { HashReport = own.ToCommand(self) }, ReportTimeout));
        }

        if (!_settings.HashCheck.Enabled)
        {
            // What an operator let serve again finds the verdict that stopped it in its log.
            return;
        }

        switch (_comparison.Judge(voters, out string finding))
        {
            case HashVerdict.Diverged:
                Fail(new PartFailed("The state differs from the other members'", new StateDivergedException(finding)));
                break;
            case HashVerdict.NoMajority:
                Context.Parent.Tell(new StopNode("The members' states differ, and no majority agrees. Nothing is "
                    + $"served until an operator chooses one (docs/recovery.md). {finding}"));
                break;
        }
    }

    // The others are told before the node stops, if there is a leader to tell: it may be for good.
    private void Fail(PartFailed failed)
    {
        if (_hasFailed)
        {
            return;
        }

        _hasFailed = true;
        _settings.StopServing();
        ulong self = _settings.Members().Self;
        if (self == 0)
        {
            Context.Parent.Tell(failed);
            return;
        }

        var alarm = new Command { Alarm = OwnAlarms.Change(self, AlarmKind.Corrupt, isRaised: true) };
        _client.Ask<CommandAnswer>(new SubmitCommand(alarm, AlarmTimeout), 2 * AlarmTimeout).PipeTo(Self, success: _ => failed, failure: _ => failed);
    }

    // On a thread of the pool, over a snapshot: applying goes on meanwhile.
    private void Scan(TimeSpan now)
    {
        if (_settings.HashCheck.Enabled && !_isScanning && now - _scannedAt >= _settings.HashCheck.ScanInterval)
        {
            (_isScanning, _scannedAt) = (true, now);
            (Func<ReadTransaction> beginRead, CancellationToken stopping) = (_settings.BeginRead, _settings.Stopping);
            Task.Run(() =>
            {
                using ReadTransaction read = beginRead();
                return new ScanDone(read.Mark, KeyspaceReader.Hash(read), KeyspaceReader.ComputeHash(read, stopping));
            }).PipeTo(Self);
        }
    }

    private void ScanFailed(Status.Failure failure)
    {
        if (failure.Cause.GetBaseException() is TooManyReadersException)
        {
            (_isScanning, _scannedAt) = (false, _settings.Clock() - _settings.HashCheck.ScanInterval);
            return;
        }

        if (failure.Cause.GetBaseException() is not OperationCanceledException)
        {
            Context.Parent.Tell(
                new PartFailed("The background scan of the store failed", failure.Cause.GetBaseException()));
        }
    }

    private void Scanned(ScanDone scan)
    {
        _isScanning = false;
        if (scan.Recorded.Value == scan.Computed.Value)
        {
            _isSecondScan = false;
        }
        else if (!_isSecondScan)
        {
            // A snapshot of the leader's may have taken the store's place meanwhile, or a bit of memory have flipped. What is in the store shows again.
            _isSecondScan = true;
            _log.ContentDoubted(scan.Index, $"{scan.Computed.Value:x16}", $"{scan.Recorded.Value:x16}");
            _scannedAt = _settings.Clock() - _settings.HashCheck.ScanInterval;
            Scan(_settings.Clock());
        }
        else
        {
            Fail(new PartFailed("The store does not match its recorded hash", new StateDivergedException(
                $"After entry {scan.Index} its content hashes to {scan.Computed.Value:x16}, and its record says {scan.Recorded.Value:x16}.")));
        }
    }
}

/// <summary>What a <see cref="HousekeepingActor"/> needs.</summary>
/// <param name="Compaction">What history is let go of.</param>
/// <param name="SessionsExpireAfter">How long a session lives that is not used.</param>
/// <param name="HashCheck">How often states are compared and read through.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="BeginRead">Opens a snapshot of the store.</param>
/// <param name="Members">This node's member id, 0 before it has one, and those of all that vote.</param>
internal sealed record HousekeepingSettings(
    CompactionSettings Compaction,
    TimeSpan SessionsExpireAfter,
    HashCheckSettings HashCheck,
    Func<TimeSpan> Clock,
    Func<ReadTransaction> BeginRead,
    Func<(ulong Self, IReadOnlyCollection<ulong> Voters)> Members)
{
    /// <summary>How this node is.</summary>
    public Func<MemberHealth> Health { get; init; } = () => new MemberHealth(false, false, []);

    /// <summary>Measures the store.</summary>
    public Func<StoreSpace> Space { get; init; } = () => new StoreSpace(0, 0, long.MaxValue);

    /// <summary>The quota of the store's file in bytes; 0 for none.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>Keeps callers from reading a state that was found wrong.</summary>
    public Action StopServing { get; init; } = () => { };

    /// <summary>Cancelled when the node is to stop: ends the reading of the whole store.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>How long an upload to a stream may be without a new chunk.</summary>
    public TimeSpan UploadTimeout { get; init; } = TimeSpan.FromSeconds(30);
}

/// <summary>From a reader of the whole store: what its content hashes to, and what its record says.</summary>
internal sealed record ScanDone(ulong Index, StateHash Recorded, StateHash Computed) : INoSerializationVerificationNeeded;
