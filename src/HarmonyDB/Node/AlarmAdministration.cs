using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Replication;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>
/// Alarms as a caller sees them: the replicated ones, and this node's own, which may not be in the log yet.
/// </summary>
internal sealed class AlarmAdministration
{
    private readonly LocalNode _node;
    private readonly RequestOptions _options;

    /// <summary>Creates the alarm API of a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="options">How its requests are submitted.</param>
    public AlarmAdministration(LocalNode node, RequestOptions options)
    {
        _node = node;
        _options = options;
    }

    /// <summary>The alarms that a node knows locally.</summary>
    public static IReadOnlyList<Alarm> KnownTo(NodeIncarnation incarnation, ReplicaView view)
    {
        IEnumerable<Alarm> alarms = incarnation.Files.Keyspace.Alarms.All.Select(a => new Alarm(a.Member, a.Kind));
        return [.. alarms.Concat(Own(incarnation, view)).Distinct()];
    }

    /// <summary>
    /// All alarms. A node that has an alarm of its own does not wait for a leader, since its problem may prevent an
    /// election.
    /// </summary>
    public async Task<AlarmsResult> ListAsync(CancellationToken cancellationToken)
    {
        _node.ThrowIfStopped();
        return Own(_node.Incarnation, _node.View).Any()
            ? ListHere()
            : await new ReadRouter(_node, _options)
                .CallAsync(RemoteMethods.Alarms, default, ListHere, cancellationToken).ConfigureAwait(false);

        AlarmsResult ListHere() =>
            new(_node.Header(_node.Files.Keyspace.Revision), KnownTo(_node.Incarnation, _node.View));
    }

    /// <summary>Raises an alarm, or clears it.</summary>
    public async Task<AlarmsResult> ChangeAsync(Alarm alarm, bool isOver, CancellationToken cancellationToken)
    {
        if (!Enum.IsDefined(alarm.Kind))
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, $"Unknown alarm: {alarm.Kind}.");
        }

        var command = new Command
        {
            Alarm = new AlarmCommand { MemberId = alarm.MemberId, Kind = (int)alarm.Kind, IsOver = isOver },
        };
        CommandResult result = await _node.Gateway
            .WriteAsync(command, _options with { UsesSession = false }, cancellationToken).ConfigureAwait(false);
        return new AlarmsResult(_node.Header(result.Revision), isOver && result.Deleted == 0 ? [] : [alarm]);
    }

    private static IEnumerable<Alarm> Own(NodeIncarnation incarnation, ReplicaView view)
    {
        if (view.IsDiskFull)
        {
            yield return new Alarm(view.Identity.MemberId, AlarmKind.NoSpace);
        }

        if (incarnation.HasCorruptState)
        {
            yield return new Alarm(view.Identity.MemberId, AlarmKind.Corrupt);
        }
    }
}
