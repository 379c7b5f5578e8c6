using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Dispatch;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Actors;

/// <summary>
/// Drives a node's periodic work (<see cref="LeaderUpkeep"/>, <see cref="HashScanner"/>), and reports the node's
/// health to the cluster: its alarms, and its state hash, which it compares with the other members'.
/// </summary>
internal sealed class HousekeepingActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    // As long as a client's timeout, since a batch lives as long as its longest command.
    // A lost report is missing from one check only.
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AlarmTimeout = TimeSpan.FromSeconds(1);

    private readonly HousekeepingSettings _settings;
    private readonly IActorRef _client;
    private readonly LeaderUpkeep _upkeep;
    private readonly HashScanner _scanner;
    private readonly StreamUpkeep _streams;
    private readonly SpaceMonitor _space;
    private readonly SpaceRecovery _recovery = new();
    private readonly HashComparison _comparison = new();
    private readonly OwnAlarms _alarms = new();
    private readonly NodeLog _log = NodeLog.Of(Context);
    private Task _shrinking = Task.CompletedTask;
    private bool _hasFailed;

    // Read only when entries were applied. A page that every tick read would always count as verified, and a bad
    // sector under such a page kills the process.
    private (ulong Applied, KeyspaceState State, AlarmSet Alarms)? _stored;
    private ((long Keys, long Changes) History, long StreamBytes) _sizes;

    /// <summary>Creates the actor.</summary>
    /// <param name="settings">What it needs.</param>
    /// <param name="client">The ClientActor of this node.</param>
    public HousekeepingActor(HousekeepingSettings settings, IActorRef client)
    {
        _settings = settings;
        _client = client;
        _upkeep = new LeaderUpkeep(settings, client, _log);
        _scanner = new HashScanner(settings, Self, _log);
        _streams = new StreamUpkeep(settings.UploadTimeout);
        _space = new SpaceMonitor(settings.QuotaBytes);

        Receive<LeaderKnown>(_upkeep.Follow);
        Receive<ClockTick>(_ =>
        {
            try
            {
                DespiteDamage(Tick);
            }
            catch (TooManyReadersException)
            {
                // Clients hold all of the store's readers. Retry at the next tick.
            }
        });
        Receive<ForwardedBatchResponse>(_upkeep.Settled);
        Receive<HashesReported>(Compare);
        Receive<CommandResponse>(_ =>
        {
            // Nothing to retry: the next check brings another report, and alarms are sent again.
        });
        Receive<ScanStore>(_ =>
        {
            // The others must keep a quorum if it rejoins. They may all have the same damage.
            if (_settings.Members().Voters.Count >= 3)
            {
                _scanner.Start();
            }
        });
        Receive<ScanDone>(scan =>
        {
            if (_scanner.Scanned(scan) is { } mismatch)
            {
                Fail(mismatch);
            }
        });
        Receive<PartFailed>(failed => Context.Parent.Tell(failed));
        Receive<Status.Failure>(failure =>
        {
            if (_scanner.ScanFailed(failure.Cause.GetBaseException()) is { } failed)
            {
                Context.Parent.Tell(failed);
            }
        });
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
        _settings.CheckDisk();
        TimeSpan now = _settings.Clock();
        List<Command> streamCommands = [];
        using (ReadTransaction read = _settings.BeginRead())
        {
            if (read.Mark != _stored?.Applied)
            {
                _stored = (read.Mark, KeyspaceReader.State(read), AlarmSet.Read(read));
                DespiteDamage(() => _sizes = (HistorySize.Count(read), StreamTotals.Of(read).StoredBytes));
            }

            DespiteDamage(() => streamCommands = _streams.Due(now, read));
        }

        (ulong applied, KeyspaceState state, AlarmSet alarms) = _stored!.Value;
        var space = new SpacePressure(_settings.Space(), _settings.QuotaBytes, _settings.Health().IsDiskFull);
        _space.CompactsItself = _upkeep.CompactsItself && !_upkeep.KeepsHistory(state);
        CheckSpace(now, space.Store, alarms);
        ulong self = _settings.Members().Self;
        foreach (AlarmCommand change in _alarms.Due(now, self, _settings.Health(), alarms, _upkeep.IsLeader))
        {
            _client.Tell(new SubmitCommand(new Command { Alarm = change }, ReportTimeout));
        }

        if (_upkeep.CompactsItself)
        {
            RecoverSpace(now, space, alarms, state.IsSweeping);
        }

        _upkeep.Observe(now, applied, state, space);
        _scanner.ScanIfDue(now);
        _upkeep.ProposeDue(now, state, streamCommands);
    }

    private void DespiteDamage(Action step)
    {
        try
        {
            step();
        }
        catch (StoreDamagedException damage)
        {
            _settings.ReportDamage(damage);
        }
    }

    private void CheckSpace(TimeSpan now, StoreSpace space, AlarmSet alarms)
    {
        (long keys, long changes) = _sizes.History;
        if (_space.ShouldWarn(now, space, keys, changes, _sizes.StreamBytes))
        {
            _log.HistoryFillsStore(space.UsedBytes >> 20, changes, keys);
        }

        if (_space.QuotaAlarm(space, _settings.Members().Self, alarms) is { } alarm && _upkeep.Leader is not null)
        {
            _log.QuotaExceeded(space.FileBytes, _settings.QuotaBytes);
            _client.Tell(new SubmitCommand(new Command { Alarm = alarm }, AlarmTimeout));
        }
    }

    private void RecoverSpace(TimeSpan now, SpacePressure space, AlarmSet alarms, bool isSweeping)
    {
        ulong self = _settings.Members().Self;
        bool hasAlarm = alarms.SourcesOf(self, AlarmKind.NoSpace).HasFlag(AlarmSources.Request);
        switch (_recovery.Due(now, space, hasAlarm, isBusy: isSweeping || !_shrinking.IsCompleted))
        {
            case SpaceRemedy.Shrink:
                _log.DiskSpace(LogLevel.Information, "Shrinking the store's file, so that writes can resume.");
                _shrinking = Task.Run(_settings.ShrinkStore);
                break;
            case SpaceRemedy.Disarm when _upkeep.Leader is not null:
                _log.DiskSpace(LogLevel.Information, "The store is within its quota again: clearing NOSPACE.");
                var disarm = new AlarmCommand { MemberId = self, Kind = (int)AlarmKind.NoSpace, IsOver = true };
                _client.Tell(new SubmitCommand(new Command { Alarm = disarm }, AlarmTimeout));
                break;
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
            // A node that an operator restarted without the check still has the verdict that stopped it in its log.
            return;
        }

        switch (_comparison.Judge(voters, out string finding))
        {
            case HashVerdict.Diverged:
                Fail(new PartFailed("The state differs from the other members'", new StateDivergedException(finding)));
                break;
            case HashVerdict.NoMajority:
                Context.Parent.Tell(new StopNode("The members' states differ, and no majority agrees. Nothing is "
                    + $"served until an operator chooses one (docs/operate/recovery.md). {finding}"));
                break;
        }
    }

    // Raises the alarm first, if there is a leader to take it: the node may stop for good.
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
        _client.Ask<CommandResponse>(new SubmitCommand(alarm, AlarmTimeout), 2 * AlarmTimeout)
            .PipeTo(Self, success: _ => failed, failure: _ => failed);
    }
}
