using System.CommandLine;
using System.Globalization;
using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>
/// <c>harmony txn</c>: comparisons and what depends on them, in one step, read from the standard input.
/// </summary>
internal sealed class TxnCommand : ICommand
{
    private readonly CommandHost _host;
    private readonly GlobalOptions _globals;
    private readonly Option<bool> _interactive = new("--interactive", "-i")
    {
        Description = "Prompt for each part on standard error.",
    };

    public TxnCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public string[] Examples =>
        ["printf 'version(\"lock\") = \"0\"\\n\\nput lock mine\\n\\nget lock\\n\\n' | harmony txn", "harmony txn -i"];

    /// <inheritdoc/>
    public string Notes =>
        "Reads three parts from standard input, each followed by an empty line: the comparisons, the operations if "
            + "all of them hold, and the operations otherwise.\n  comparisons  value(\"KEY\") = \"TEXT\", version, "
            + "create and mod with a number, lease with an id as harmony lease prints it; also !=, < and >\n  "
            + "operations   put KEY VALUE [--lease=ID]; get KEY [END] [--prefix] [--limit=N] [--rev=N] [--keys-only] "
            + "[--count-only]; del KEY [END] [--prefix]\nQuote words that contain spaces. It prints SUCCESS or "
            + "FAILURE, then the result of each operation; the exit code is 0 for both.";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "harmony get, to see whether its keys were written";

    /// <inheritdoc/>
    public Command Describe() => new("txn", "Compare keys and run one of two branches, atomically.") { _interactive };

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var isInteractive = arguments.GetValue(_interactive);
        var request = await Task.Run(() => Read(isInteractive, cancellationToken), cancellationToken);
        using var client = _globals.Connect(arguments);
        var result = await client.TxnAsync(request, cancellationToken);
        if (_globals.Format(arguments) == OutputFormat.Json)
        {
            _host.Terminal.WriteLine(JsonReport.Txn(result));
            return ExitCode.Success;
        }

        _host.Terminal.WriteLine(result.Succeeded ? "SUCCESS" : "FAILURE");
        var operations = result.Succeeded ? request.Success : request.Failure;
        foreach (var (operation, response) in operations.Zip(result.Results))
        {
            _host.Terminal.WriteLine("");
            Print(operation, response);
        }

        return ExitCode.Success;
    }

    private TxnRequest Read(bool isInteractive, CancellationToken cancellationToken)
    {
        using var input = new TxnInput(_host.OpenInput(), cancellationToken);
        try
        {
            return TxnScript.Read(input, isInteractive ? _host.Terminal.WriteRemark : _ => { });
        }
        catch (Exception exception) when (exception is DecoderFallbackException or InvalidDataException)
        {
            throw TxnInput.NotUtf8();
        }
    }

    private void Print(TxnOperation operation, TxnOperationResult result)
    {
        switch (result)
        {
            case RangeResult range when operation is RangeRequest { CountOnly: true }:
                _host.Terminal.WriteLine(range.Count.ToString(CultureInfo.InvariantCulture));
                break;
            case RangeResult range:
                foreach (var pair in range.KeyValues)
                {
                    _host.Terminal.WriteLine(ByteText.ForLine(pair.Key.Span));
                    _host.Terminal.WriteLine(ByteText.ForLine(pair.Value.Span));
                }

                break;
            case DeleteRangeResult delete:
                _host.Terminal.WriteLine(delete.Deleted.ToString(CultureInfo.InvariantCulture));
                break;
            default:
                _host.Terminal.WriteLine("OK");
                break;
        }
    }
}
