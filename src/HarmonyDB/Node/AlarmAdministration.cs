using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>Alarms as a caller sees them: the replicated ones, and what this node knows of itself and may not have got into the log.</summary>
internal sealed class AlarmAdministration
{
    private readonly LocalNode _node;
    private readonly NodeRequests _requests;

    /// <summary>Creates it for a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="requests">Its front door.</param>
    public AlarmAdministration(LocalNode node, NodeRequests requests)
    {
        _node = node;
        _requests = requests;
    }

    /// <summary>What a node knows without asking anyone.</summary>
    public static IReadOnlyList<Alarm> KnownTo(NodeIncarnation life, ReplicaView view)
    {
        IEnumerable<Alarm> alarms = life.Files.Keyspace.Alarms.All.Select(a => new Alarm(a.Member, a.Kind));
        return [.. alarms.Concat(Own(life, view)).Distinct()];
    }

    /// <summary>All alarms. A node that has one of its own to tell does not wait for a leader, which it may keep from being elected.</summary>
    public async Task<AlarmsResult> ListAsync(CancellationToken cancellationToken)
    {
        _node.ThrowIfStopped();
        if (!Own(_node.Life, _node.View).Any())
        {
            await _requests.ConfirmReadAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        }

        NodeIncarnation life = _node.Life;
        return new AlarmsResult(_node.Header(life.Files.Keyspace.Revision), KnownTo(life, _node.View));
    }

    /// <summary>Raises an alarm, or takes it back.</summary>
    public async Task<AlarmsResult> ChangeAsync(Alarm alarm, bool isOver, CancellationToken cancellationToken)
    {
        if (!Enum.IsDefined(alarm.Kind))
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, $"{alarm.Kind} is no alarm.");
        }

        var command = new Command { Alarm = new AlarmCommand { MemberId = alarm.MemberId, Kind = (int)alarm.Kind, IsOver = isOver } };
        CommandResult result = await _requests.SubmitAsync(command, cancellationToken).ConfigureAwait(false);
        return new AlarmsResult(_node.Header(result.Revision), isOver && result.Deleted == 0 ? [] : [alarm]);
    }

    private static IEnumerable<Alarm> Own(NodeIncarnation life, ReplicaView view)
    {
        if (view.IsDiskFull)
        {
            yield return new Alarm(view.Identity.MemberId, AlarmKind.NoSpace);
        }

        if (life.HasCorruptState)
        {
            yield return new Alarm(view.Identity.MemberId, AlarmKind.Corrupt);
        }
    }
}
