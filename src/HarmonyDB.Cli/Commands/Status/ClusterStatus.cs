using HarmonyDB.Cli.Commands.Members;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Status;

/// <summary>The result of <c>harmony status --cluster</c>.</summary>
/// <param name="node">The node that was asked.</param>
/// <param name="members">All members.</param>
internal sealed class ClusterStatus(EndpointReport node, IReadOnlyList<MemberHealth> members)
{
    private readonly NodeStatus _status = node.Status!.ToStatus([]);

    /// <summary>Prints it.</summary>
    /// <returns>The exit code.</returns>
    public int Print(Terminal terminal, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            terminal.WriteLine(Json());
        }
        else
        {
            terminal.WriteTable(
                ["name", "id", "role", "state", ">lag", ">version", "last contact", "alarms", "zone?"],
                members.Select(Row));
            terminal.WriteLine(
                $"cluster {_status.Header.ClusterId:x}: version {_status.ClusterVersion}, "
                + $"term {_status.Header.RaftTerm}, revision {_status.Header.Revision}");
            foreach (string line in members.SelectMany(member => member.Remarks(node.Members)))
            {
                terminal.WriteLine(line);
            }
        }

        MemberHealth[] down = [.. members.Where(member => member.Progress.IsDown)];
        Array.ForEach(down, member => terminal.WriteError(member.DescribeDown()));
        if (_status.Damage is { } damage)
        {
            terminal.WriteRemark($"warning: {node.Endpoint}: {damage}");
        }

        if (!node.IsHealthy)
        {
            int voters = members.Count(member => !member.Member.IsLearner);
            terminal.WriteError(voters == 0
                ? $"{node.Endpoint} is not a member of a cluster yet"
                : $"{node.Endpoint} knows no leader; an election needs {(voters / 2) + 1} of the {voters} voters");
        }

        return node.IsHealthy && !node.IsStalled && down is [] ? ExitCode.Success : ExitCode.Unavailable;
    }

    private IReadOnlyList<string> Row(MemberHealth member) =>
    [
        member.Member.Name,
        MemberId.Text(member.Member.Id),
        member.Role,
        member.Progress.IsDown ? "down" : "up",
        member.Progress.Lag is { } lag ? $"{lag}" : "-",
        member.Progress.SupportedClusterVersion is > 0 and var version ? $"{version}" : "-",
        member.LastContact,
        string.Join(',', Alarms(member)),
        member.Member.Zone ?? "",
    ];

    private IEnumerable<string> Alarms(MemberHealth member) => _status.Alarms
        .Where(alarm => alarm.MemberId == member.Member.Id)
        .Select(alarm => alarm.Kind.ToString().ToUpperInvariant());

    private string Json() => JsonReport.Write(json =>
    {
        JsonReport.Number(json, "cluster_id", _status.Header.ClusterId);
        json.WriteNumber("cluster_version", _status.ClusterVersion);
        JsonReport.Number(json, "leader", _status.Leader);
        JsonReport.Number(json, "raftTerm", _status.Header.RaftTerm);
        JsonReport.Number(json, "revision", _status.Header.Revision);
        JsonReport.Objects(json, "members", members, member =>
        {
            JsonReport.Number(json, "ID", member.Member.Id);
            json.WriteString("name", member.Member.Name);
            json.WriteString("role", member.Role);
            JsonReport.Zone(json, member.Member.Zone);
            json.WriteBoolean("down", member.Progress.IsDown);
            if (member.Progress.IsDamaged)
            {
                json.WriteBoolean("damaged", true);
            }

            JsonReport.Number(json, "lag", member.Progress.Lag ?? -1);
            JsonReport.Number(json, "last_contact_ms", (long?)member.Progress.LastContact?.TotalMilliseconds ?? -1);
            json.WriteNumber("supported_cluster_version", member.Progress.SupportedClusterVersion);
            JsonReport.Strings(json, "alarms", Alarms(member));
            if (member.Progress.ReadLease is { } lease)
            {
                json.WriteStartObject("read_lease");
                json.WriteBoolean("held", lease.IsHolder);
                JsonReport.Number(json, "local_reads", lease.LocalReads);
                JsonReport.Number(json, "fallbacks", lease.Fallbacks);
                JsonReport.Number(json, "commit_delay_ms", (long)lease.CommitDelay.TotalMilliseconds);
                json.WriteEndObject();
            }

            if (member.Progress.Snapshot is { } snapshot)
            {
                json.WriteStartObject("snapshot");
                JsonReport.Number(json, "sender", snapshot.SenderId);
                JsonReport.Number(json, "index", snapshot.Index);
                JsonReport.Number(json, "received_bytes", snapshot.ReceivedBytes);
                JsonReport.Number(json, "total_bytes", snapshot.TotalBytes);
                json.WriteEndObject();
            }
        });
    });
}
