using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal rules</c>: lists the rules that a journal has recorded.</summary>
internal sealed class JournalRulesCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony journal rules", "harmony journal rules --journal shop -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "Writes under the prefix of an active or a finishing rule must run it. An imported rule refuses them until "
        + "it is adopted. A rule that is not active has seen the events through its offset, and its adoption continues "
        + "from there.";

    protected override bool ReadsJournal => false;

    protected override Command DescribeOwn() => new("rules", "List the rules that writers must run.");

    protected override async Task CheckJournalAsync(IEventStreams streams, string name, CancellationToken token)
    {
        if (await streams.Own().ListRulesAsync(token) is [])
        {
            await base.CheckJournalAsync(streams, name, token);
        }
    }

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        IReadOnlyList<JournalRuleStatus> rules = await streams.Own().ListRulesAsync(cancellationToken);
        if (IsJson(arguments))
        {
            rules.ToList().ForEach(rule => Host.Terminal.WriteLine(JsonReport.Write(json => Write(json, rule))));
        }
        else if (rules is [])
        {
            Host.Terminal.WriteRemark("the journal has no rules");
        }
        else
        {
            long end = (await streams.StatisticsAsync(cancellationToken)).Position;
            Host.Terminal.WriteTable(
                ["rule", "prefix", "state", ">min version", "has seen?"], rules.Select(rule => Row(rule, end)));
        }

        return ExitCode.Success;
    }

    private static string StateOf(JournalRuleStatus rule) => rule.State.ToString().ToLowerInvariant();

    private static string[] Row(JournalRuleStatus rule, long end) =>
    [
        rule.Name,
        rule.StreamPrefix.Length > 0 ? rule.StreamPrefix : "(all ids)",
        StateOf(rule),
        $"{rule.MinVersion}",
        rule.State == JournalRuleState.Active ? "" : $"through offset {rule.Position} of {end}",
    ];

    private static void Write(Utf8JsonWriter json, JournalRuleStatus rule)
    {
        json.WriteString("name", rule.Name);
        json.WriteString("stream_prefix", rule.StreamPrefix);
        json.WriteString("state", StateOf(rule));
        json.WriteNumber("min_version", rule.MinVersion);
        JsonReport.Number(json, "position", rule.Position);
    }
}
