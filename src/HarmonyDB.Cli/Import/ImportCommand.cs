using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Keys;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Import.Tables;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Import;

/// <summary><c>harmony import</c>: writes the records of a table or a JSON file as keys.</summary>
internal sealed class ImportCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly Argument<string> _file = new("FILE") { Description = "The file, or - for standard input." };
    private readonly Option<string?> _delimiter = new("--delimiter")
    {
        Description = "The field separator; \\t for a tab. Detected by default.",
        HelpName = "TEXT",
    };

    private readonly Option<string?> _keyField = new("--key-field")
    {
        Description = "The number (from 1) or name of the key's field. Default: 1, or \"key\" in JSON.",
        HelpName = "FIELD",
    };

    private readonly Option<string?> _valueField = new("--value-field")
    {
        Description = "The number or name of the value's field. Default: the whole record.",
        HelpName = "FIELD",
    };

    private readonly Option<bool> _header = new("--header")
    {
        Description = "Skip the header row and any title above it. Implied by a field name.",
    };

    private readonly Option<bool> _noQuotes = new("--no-quotes")
    {
        Description = "Read double quotes as ordinary characters.",
    };

    private readonly Option<bool> _multiline = new("--multiline")
    {
        Description = "Let a quoted field span lines that each look like a whole row.",
    };

    private readonly Option<bool> _allRows = new("--all-rows")
    {
        Description = "Import rows that look like a title, a header or totals.",
    };

    private readonly Option<long[]> _skipLine = new("--skip-line")
    {
        Description = "Leave out the table's row in this line, counted from 1. Can be repeated.",
        HelpName = "N",
    };

    private readonly Option<string?> _encoding = new("--encoding")
    {
        Description = "Convert from this encoding, such as windows-1252. A byte order mark overrides it.",
        HelpName = "NAME",
    };

    private readonly Option<string?> _prefix = new("--prefix")
    {
        Description = "Prepend this text to each key.",
        HelpName = "TEXT",
    };

    private readonly Option<int> _concurrency = new("--concurrency")
    {
        Description = "The number of puts in flight, 1 to 4096.",
        HelpName = "N",
        DefaultValueFactory = _ => 256,
    };

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony import keys.jsonl",
        "harmony import users.csv --key-field id --value-field email --prefix users/",
        "etcdctl get --prefix \"\" -w json | harmony import -",
        "getent passwd | harmony import - --delimiter : --prefix passwd/",
    ];

    /// <inheritdoc/>
    public string Notes =>
        "Reads CSV, TSV, JSON Lines, JSON arrays and the output of 'etcdctl get -w json', with or without gzip. "
        + "JSON records without --key-field need the fields \"key\" and \"value\", as 'harmony export' writes them.\n"
        + "Puts are retried, so an import survives a leader change and is safe to repeat. "
        + "The exit code is 1 if some records were invalid or too large; the others are written.";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "run the import again; it is safe to repeat";

    /// <inheritdoc/>
    public Command Describe()
    {
        _delimiter.Refuse(delimiter => delimiter is "", "--delimiter is empty.");
        _delimiter.Refuse(KeyArguments.IsDamaged, "--delimiter has bytes that are not UTF-8, or U+FFFD.");
        _prefix.Refuse(KeyArguments.IsDamaged, "--prefix has bytes that are not UTF-8, or U+FFFD.");
        _keyField.Refuse(IsNoField, "--key-field is a name, or a number that counts from 1.");
        _valueField.Refuse(IsNoField, "--value-field is a name, or a number that counts from 1.");
        _encoding.Refuse(
            name => TextInput.FindEncoding(name ?? "") is null,
            "--encoding is unknown; examples are windows-1252, iso-8859-1, shift_jis and utf-16.");
        _concurrency.Expect(concurrency => concurrency is >= 1 and <= 4096, "--concurrency must be 1 to 4096.");
        return new Command("import", "Write the records of a CSV or JSON file as keys.")
        {
            _file, _keyField, _valueField, _header, _skipLine, _allRows, _prefix, _delimiter, _noQuotes, _multiline,
            _encoding, _concurrency,
        };
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string file = arguments.GetRequiredValue(_file);
        ImportOptions options = ReadOptions(arguments);
        var warnings = new ImportWarnings(warning => host.Terminal.WriteRemark($"warning: {warning}"));
        var source = new ImportSource(file == "-" ? host.OpenInput : () => TextInput.OpenFile(file), options, warnings);
        using HarmonyDbClient client = globals.Connect(arguments);

        long length = LengthOf(file);
        if (length > 0)
        {
            await ProgressDisplay.RunAsync(
                host.Terminal, "checking", length, report => Task.Run(() => Check(source, report, cancellationToken)));
        }

        var importer = new Importer(client, arguments.GetValue(_concurrency), RetryPolicy.Default, Task.Delay);
        ImportSummary summary = await ProgressDisplay.RunAsync(
            host.Terminal, "importing", length,
            report => importer.RunAsync(source, warnings, report, cancellationToken));
        if (globals.Format(arguments) == OutputFormat.Json)
        {
            host.Terminal.WriteLine(summary.ToJson());
        }
        else
        {
            Print(summary);
        }

        return summary.BadLineCount == 0 ? ExitCode.Success : ExitCode.Failed;
    }

    // Pipes and devices have no length, and can be read only once.
    private static long LengthOf(string file) =>
        file != "-" && File.Exists(file) && !file.StartsWith("/dev/", StringComparison.Ordinal)
        && (File.ResolveLinkTarget(Path.GetFullPath(file), returnFinalTarget: true) ?? new FileInfo(file))
            is FileInfo { Exists: true } info
            ? info.Length
            : 0;

    private static bool IsNoField(string? field) => string.IsNullOrWhiteSpace(field) || TableLayout.Number(field) < 1;

    /// <summary>Reads the whole file, so that an error anywhere in it is found before the first write.</summary>
    private static long Check(ImportSource source, Action<TransferProgress> report, CancellationToken cancellationToken)
    {
        long records = 0;
        foreach (ImportItem _ in source.Read(cancellationToken))
        {
            if (++records % 4096 == 0)
            {
                report(new TransferProgress(records, source.BytesRead));
            }
        }

        return records;
    }

    private ImportOptions ReadOptions(ParseResult arguments) => new()
    {
        Delimiter = arguments.GetValue(_delimiter)?.Replace("\\t", "\t", StringComparison.Ordinal),
        KeyField = arguments.GetValue(_keyField),
        ValueField = arguments.GetValue(_valueField),
        HasHeader = arguments.GetValue(_header),
        NoQuotes = arguments.GetValue(_noQuotes),
        IsMultiline = arguments.GetValue(_multiline),
        TakesAllRows = arguments.GetValue(_allRows),
        SkippedLines = arguments.GetValue(_skipLine) ?? [],
        Encoding = arguments.GetValue(_encoding) is { } name ? TextInput.FindEncoding(name) : null,
        Prefix = arguments.GetValue(_prefix) ?? "",
        Extension = ExtensionOf(arguments.GetRequiredValue(_file).ToLowerInvariant()),
    };

    private static string ExtensionOf(string file) =>
        Path.GetExtension(file.EndsWith(".gz", StringComparison.Ordinal) ? file[..^".gz".Length] : file);

    private void Print(ImportSummary summary)
    {
        Terminal terminal = host.Terminal;
        double seconds = summary.Elapsed.TotalSeconds;
        string rate = ByteText.Number((long)(summary.Written / Math.Max(0.001, seconds)));
        string retries = summary.Retries == 0 ? "" : $", {ByteText.Count(summary.Retries, "put")} retried";
        string replaced = summary.Replaced == 0
            ? ""
            : $"; {ByteText.Number(summary.Replaced)} replaced an earlier record";
        terminal.WriteLine(
            $"{ByteText.Count(summary.Written, "record")} written in {seconds:0.0} s ({rate}/s){retries}{replaced}");
        if (summary.BadLineCount == 0)
        {
            return;
        }

        terminal.WriteError($"{ByteText.Count(summary.BadLineCount, "line")} could not be written:");
        foreach (BadLine bad in summary.FirstBadLines)
        {
            terminal.WriteRemark($"  line {bad.LineNumber}: {bad.Problem}");
        }

        if (summary.BadLineCount > summary.FirstBadLines.Count)
        {
            terminal.WriteRemark($"  and {ByteText.Number(summary.BadLineCount - summary.FirstBadLines.Count)} more");
        }
    }
}
