using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal drop-rule</c>: ends the enforcement of a rule.</summary>
internal sealed class JournalDropRuleCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    private readonly Argument<string> _name = new("NAME") { Description = "The rule." };
    private readonly Option<bool> _forget = new("--forget")
    {
        Description = "Remove its record too, so that an adoption would replay all events.",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony journal drop-rule unique-email", "harmony journal drop-rule unique-email --forget --yes"];

    /// <inheritdoc/>
    public override string Notes =>
        "Applications that have the rule with pending: true go on without it. The writes of those that have it "
        + "without that fail. Its collections stay, and an adoption replays the events since the drop.";

    protected override bool ReadsJournal => false;

    private Confirmation Confirmation => field ??= new(Host);

    // A journal may have rules before its first event.
    protected override bool AcceptsNewJournal(ParseResult arguments) => true;

    protected override Command DescribeOwn()
    {
        var command = new Command("drop-rule", "Let writers pass without a rule.") { _name, _forget };
        Confirmation.AddTo(command);
        return command;
    }

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        string name = arguments.GetRequiredValue(_name);
        IOwnStreams journal = streams.Own();
        if (await journal.FindRuleAsync(name, cancellationToken) is null)
        {
            throw new CommandException(
                ExitCode.NotFound, $"there is no rule {ByteText.Excerpt(name)}", "harmony journal rules");
        }

        bool forgets = arguments.GetValue(_forget);
        string what = $"the rule {name}{(forgets ? " and its record" : "")}";
        bool drops = await Confirmation.ConfirmAsync(
            arguments, $"drop {what}, which fails the writes of applications that require it", cancellationToken);
        if (drops)
        {
            await journal.DropRuleAsync(name, forgets, cancellationToken);
        }

        Host.Terminal.WriteLine(IsJson(arguments)
            ? JsonReport.Write(json =>
            {
                json.WriteString("rule", name);
                json.WriteBoolean("forget", forgets);
                json.WriteBoolean("dry_run", !drops);
            })
            : $"{(drops ? "dropped" : "would drop")} {what}");
        return ExitCode.Success;
    }
}
