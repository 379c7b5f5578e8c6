using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Import.Journal;

/// <summary><c>harmony journal import</c>: restores an export.</summary>
internal sealed class JournalImportCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    private const int RecordsPerReport = 256;

    private readonly Argument<string> _file = new("FILE")
    {
        Description = "The export, plain or gzip; - for standard input.",
    };

    private readonly Option<string> _rules = new Option<string>("--rules")
    {
        Description = "What becomes of the file's rules. Default: adopt.",
        HelpName = "adopt|keep|omit",
    }.AcceptOnlyFromAmong("adopt", "keep", "omit");

    /// <inheritdoc/>
    public override string[] Examples =>
    [
        "harmony journal import journal.jsonl.gz",
        "harmony journal import journal.jsonl --journal copy",
        "harmony journal import journal.jsonl --rules keep",
    ];

    /// <inheritdoc/>
    public override string Notes =>
        "The journal must be empty. Events keep their offsets. "
        + "If an import is interrupted, run it again: it continues.\n"
        + "A file is checked before anything is written; a pipe is checked as it is read.\n"
        + "The file has the journal's rules, but not their collections. So each rule refuses the writes under its "
        + "prefix until an application adopts it. If you copy the collections too, --rules keep activates the rules.";

    protected override bool ReadsJournal => false;

    protected override bool AcceptsNewJournal(ParseResult arguments) => true;

    protected override Command DescribeOwn() => new("import", "Restore the export of a journal.") { _file, _rules };

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        string file = arguments.GetValue(_file)!;
        Stream source = file == "-" ? Host.OpenInput() : TextInput.OpenFile(file);
        long size = file != "-" && source.CanSeek ? source.Length : 0;
        if (size > 0)
        {
            await ReadAsync(source, "checking", size, (records, report) => Task.FromResult(Check(records, report)),
                cancellationToken);
            source = TextInput.OpenFile(file);
        }

        var choice = Enum.Parse<ImportedRules>(arguments.GetValue(_rules) ?? "adopt", ignoreCase: true);
        var rules = new RuleImport(streams.Own(), choice, cancellationToken);
        var importer = new JournalImporter(streams.Own(), rules, Host.Time, cancellationToken);
        JournalRecord totals = await ReadAsync(source, "importing", size, importer.RunAsync, cancellationToken);
        Print(arguments, totals, importer.Skipped > 0
            ? $"imported; the journal had {ByteText.Count(importer.Skipped, "event")} of them already"
            : "imported");
        foreach (string rule in rules.Waiting)
        {
            Host.Terminal.WriteRemark(
                $"the rule {rule} refuses writes until an application calls HarmonyEvents.AdoptAsync(\"{rule}\"); "
                + "if you copy its collections, run this again with --rules keep");
        }

        return ExitCode.Success;
    }

    private static JournalRecord Check(IEnumerable<JournalRecord> records, Action<long> report)
    {
        long count = 0;
        return records.Aggregate((_, record) =>
        {
            report(++count);
            return record;
        });
    }

    private async Task<JournalRecord> ReadAsync(
        Stream source,
        string title,
        long size,
        Func<IEnumerable<JournalRecord>, Action<long>, Task<JournalRecord>> work,
        CancellationToken cancellationToken)
    {
        await using var input = new InputBuffer(source, cancellationToken);
        IEnumerable<JournalRecord> records = new JournalFileReader(input, cancellationToken).Read();
        return await ProgressDisplay.RunAsync(Host.Terminal, title, size, report => work(records, count =>
        {
            if (count % RecordsPerReport == 0)
            {
                report(new TransferProgress(count, input.Consumed));
            }
        }));
    }
}
