using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// The periodic commands of a leader: compaction, session expiry, stream upkeep and hash checks. One batch is in flight
/// at a time, and is valid only in its term (R39). It runs in <see cref="HousekeepingActor"/>.
/// </summary>
internal sealed class LeaderUpkeep(HousekeepingSettings settings, IActorRef client, NodeLog log)
{
    private readonly SessionExpiry _sessions = new(settings.SessionsExpireAfter);
    private readonly EarlyCompaction _early = new();
    private readonly AutoCompaction _compaction = new(settings.Compaction);
    private ulong _lastProposal;
    private bool _isProposing;
    private TimeSpan _checkedAt = settings.Clock();
    private StateSummary? _checked;

    /// <summary>The last known leader, if any.</summary>
    public LeaderKnown? Leader { get; private set; }

    /// <summary>Whether this node leads.</summary>
    public bool IsLeader => Leader is { IsSelf: true };

    /// <summary>Whether automatic compaction is on.</summary>
    public bool CompactsItself => _compaction.IsOn;

    /// <summary>Notes the leader. A batch of an earlier term is no longer waited for.</summary>
    public void Follow(LeaderKnown leader)
    {
        _isProposing &= leader.IsSelf && leader.Term == Leader?.Term;
        Leader = leader;
    }

    /// <summary>
    /// Whether history stays until space is short. The users of an earlier release may rely on a history that was never
    /// compacted, and a compaction cannot be undone.
    /// </summary>
    public bool KeepsHistory(KeyspaceState state) =>
        settings.Compaction.IsDefault && state.CompactedRevision == 0 && !settings.CompactsByDefault();

    /// <summary>Notes the progress of the store. Every member does, so that a new leader knows what is old.</summary>
    public void Observe(TimeSpan now, ulong applied, KeyspaceState state, SpacePressure space)
    {
        _early.Observe(space, state.Revision, state.CompactedRevision, state.IsSweeping);
        _compaction.Observe(now, state.Revision);
        _sessions.Observe(now, applied);
    }

    /// <summary>On the leader, proposes the commands that are due.</summary>
    public void ProposeDue(TimeSpan now, KeyspaceState state, List<Command> streamCommands)
    {
        if (IsLeader && !_isProposing && Due(now, state, streamCommands) is { Commands.Count: > 0 } batch)
        {
            Propose(batch);
        }
    }

    /// <summary>
    /// Takes a batch's outcome. An unfinished sweep continues at once, one entry at a time, so that clients' entries
    /// come in between.
    /// </summary>
    public void Settled(ForwardedBatchResponse response)
    {
        if (response.BatchId != _lastProposal)
        {
            return;
        }

        _isProposing = false;
        if (response.Outcome != BatchOutcome.Applied)
        {
            // The hash check is due again, even if nothing more is written.
            _checked = null;
        }

        var next = new CommandBatch();
        if (response.Results.Any(r => r.SweepUnfinished))
        {
            next.Commands.Add(new Command { Compact = new CompactCommand { SweepOnly = true } });
        }

        if (response.Results.Any(r => r.Stream?.Outcome == StreamResult.Types.Outcome.Unfinished))
        {
            next.Commands.Add(StreamUpkeep.Sweep);
        }

        if (IsLeader && next.Commands.Count > 0)
        {
            Propose(next);
        }
    }

    private CommandBatch Due(TimeSpan now, KeyspaceState state, List<Command> streamCommands)
    {
        // First, because it throws if no reader is free, and then nothing else may count as proposed.
        ulong? unusedSince = _sessions.Due(now, ReadSessions);
        var batch = new CommandBatch { Commands = { streamCommands } };

        // A damaged member leads only if no voter is sound. A compaction that met the bad page would stall it.
        bool mayCompact = !settings.IsStoreDamaged();
        if (mayCompact && !KeepsHistory(state)
            && _compaction.Due(now, state.Revision, state.CompactedRevision) is { } revision)
        {
            _compaction.Proposed(now);
            log.Compacting(revision);
            batch.Commands.Add(new Command { Compact = new CompactCommand { Revision = revision } });
        }
        else if (mayCompact && CompactsItself && settings.Compaction.MayShortenRetention && _early.Due is { } early)
        {
            log.CompactingEarly(early);
            batch.Commands.Add(new Command { Compact = new CompactCommand { Revision = early } });
        }
        else if (state.IsSweeping)
        {
            batch.Commands.Add(new Command { Compact = new CompactCommand { SweepOnly = true } });
        }

        if (unusedSince is not null)
        {
            var expire = new SessionExpireCommand { UnusedSince = unusedSince.Value };
            batch.Commands.Add(new Command { SessionExpire = expire });
        }

        // An idle cluster is not checked again.
        StateSummary summary = StateHashReport.Of(0, state).Content;
        if (settings.HashCheck.Enabled && now - _checkedAt >= settings.HashCheck.Interval && summary != _checked)
        {
            _checkedAt = now;
            _checked = summary;
            batch.Commands.Add(new Command { HashCheck = new HashCheckCommand() });
        }

        return batch;
    }

    private List<(ulong Id, SessionRecord Record)> ReadSessions()
    {
        using ReadTransaction read = settings.BeginRead();
        try
        {
            return SessionReader.All(read);
        }
        catch (StoreDamagedException damage)
        {
            settings.ReportDamage(damage);
            return [];
        }
    }

    private void Propose(CommandBatch batch)
    {
        _isProposing = true;
        client.Tell(new ProposeInTerm(Leader!.Term, ++_lastProposal, batch.ToByteArray()));
    }
}
