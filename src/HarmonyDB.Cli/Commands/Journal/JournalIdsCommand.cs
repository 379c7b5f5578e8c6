using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal ids</c>: lists the persistence ids.</summary>
internal sealed class JournalIdsCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    private readonly Option<string?> _prefix = NameOption(
        "--prefix", "TEXT", "List only the ids that begin with this text.");
    private readonly Option<long> _limit = NumberOption("--limit", "List at most N ids; 0 for all.");
    private readonly Option<bool> _follow = new("--follow") { Description = "Wait for new ids until interrupted." };

    /// <inheritdoc/>
    public override string[] Examples => ["harmony journal ids", "harmony journal ids --prefix account- --limit 20"];

    /// <inheritdoc/>
    public override string Notes =>
        "Each line has the id, its highest sequence number, and the number through which its events are deleted.";

    /// <inheritdoc/>
    public override bool Lasts => true;

    protected override bool AcceptsNewJournal(ParseResult arguments) => arguments.GetValue(_follow);

    protected override Command DescribeOwn() =>
        new("ids", "List the persistence ids, oldest first.") { _prefix, _limit, _follow };

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        (string prefix, long left) = (arguments.GetValue(_prefix) ?? "", arguments.GetValue(_limit));
        await foreach (StreamInfo stream in streams.ListAsync(arguments.GetValue(_follow), cancellationToken)
            .Where(stream => stream.Name.StartsWith(prefix, StringComparison.Ordinal)))
        {
            Host.Terminal.WriteLine(IsJson(arguments)
                ? JsonReport.Write(json =>
                {
                    json.WriteString("name", stream.Name);
                    JsonReport.Number(json, "highest_sequence_number", stream.HighestSequenceNumber);
                    JsonReport.Number(json, "deleted_through", stream.DeletedThrough);
                })
                : $"{ByteText.ForLine(stream.Name)}\t{stream.HighestSequenceNumber}\t{stream.DeletedThrough}");
            if (--left == 0)
            {
                break;
            }
        }

        return ExitCode.Success;
    }
}
