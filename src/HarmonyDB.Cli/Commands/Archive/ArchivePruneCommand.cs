using System.CommandLine;
using System.Globalization;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive prune</c>: pruning for nodes that have no right to delete.</summary>
internal sealed class ArchivePruneCommand(CommandHost host, GlobalOptions globals) : ArchiveCommand(host, globals)
{
    private readonly Option<TimeSpan> _retention = new("--retention")
    {
        Description = "How far back every second stays restorable, such as 36h or 7d. Optional with --config.",
        HelpName = "DURATION",
        CustomParser = result =>
        {
            if (result.Tokens[0].Value is [.. var digits, ('h' or 'd') and var unit]
                && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                && number * (unit == 'd' ? 24.0 : 1) is >= 1 and <= 24 * 3650 and var hours)
            {
                return TimeSpan.FromHours(hours);
            }

            result.AddError("--retention must be whole hours or days, from 1h to 3650d.");
            return default;
        },
    };

    public override string[] Examples => ["harmony archive prune s3://backups/shop --retention 7d"];

    public override string Notes =>
        "Older bases expire at once. A run at least a day later deletes their data, so run it daily. The newest state "
        + "always stays. It is safe beside a running cluster or restore.";

    protected override Command DescribeOwn() => new("prune", "Delete what is beyond a retention.") { _retention };

    protected override async Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token)
    {
        if (given.Node is null && arguments.GetResult(_retention) is null)
        {
            throw new ArgumentException("Give --retention, or --config FILE for the node's retention.");
        }

        given.Options.Retention = arguments.GetValue(_retention, given.Options.Retention);
        var archive = new HarmonyArchive(given.Options);
        int deleted = await ProgressDisplay.SpinAsync(Terminal, "pruning", () => archive.PruneAsync(token));
        Terminal.WriteLine(IsJson(arguments)
            ? JsonReport.Write(json => json.WriteNumber("deleted", deleted))
            : $"{ByteText.Count(deleted, "object")} deleted");
    }
}
