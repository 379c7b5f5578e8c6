using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Members;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Maintenance;

/// <summary><c>harmony alarm list</c> and <c>harmony alarm disarm</c>.</summary>
internal sealed class AlarmCommand(CommandHost host, GlobalOptions globals, bool disarms) : ICommand
{
    private readonly Option<string?> _member = new("--member")
    {
        Description = "Only the alarms of this member, by name or hexadecimal ID.",
        HelpName = "MEMBER",
    };

    /// <inheritdoc/>
    public string[] Examples =>
        disarms ? ["harmony alarm disarm", "harmony alarm disarm --member n2"] : ["harmony alarm list"];

    /// <inheritdoc/>
    public string Notes =>
        disarms ? "Remove the cause first: a node raises its alarm again while the cause lasts." : "";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "harmony alarm list shows what is left";

    /// <inheritdoc/>
    public Command Describe() => disarms
        ? new("disarm", "Clear the active alarms.") { _member }
        : new("list", "List the active alarms.") { _member };

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        EtcdClient etcd = globals.ConnectEtcd(arguments);
        using var client = new HarmonyDbClient(etcd);
        IReadOnlyList<Member> members = await etcd.MembersAsync(cancellationToken);
        ulong? only = arguments.GetValue(_member) is { } name ? MemberId.Resolve(name, members, host.Terminal) : null;
        AlarmsResult active = await client.AlarmsAsync(cancellationToken);
        Alarm[] alarms = [.. active.Alarms.Where(alarm => alarm.MemberId == (only ?? alarm.MemberId))];
        foreach (Alarm alarm in disarms ? alarms : [])
        {
            await client.DisarmAsync(alarm, cancellationToken);
        }

        if (globals.Format(arguments) == OutputFormat.Json)
        {
            host.Terminal.WriteLine(JsonReport.Write(json => JsonReport.Objects(json, "alarms", alarms, alarm =>
            {
                JsonReport.Number(json, "memberID", alarm.MemberId);
                json.WriteString("alarm", Name(alarm));
            })));
        }
        else if (alarms is [])
        {
            host.Terminal.WriteRemark("no alarms");
        }
        else
        {
            host.Terminal.WriteTable(
                ["member", disarms ? "disarmed" : "alarm"],
                alarms.Select(alarm => (string[])[MemberId.Name(alarm.MemberId, members), Name(alarm)]));
        }

        return ExitCode.Success;
    }

    private static string Name(Alarm alarm) => alarm.Kind.ToString().ToUpperInvariant();
}
