using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Leases;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Keys;

/// <summary><c>harmony put</c>: stores a value under a key.</summary>
internal sealed class PutCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    // The largest request that a node can be configured to accept.
    private const int MaxValueBytes = 16 << 20;

    private readonly KeyArguments _keys = new();
    private readonly Argument<string> _key = new("KEY") { Description = "The key." };
    private readonly Argument<string> _value = new("VALUE")
    {
        Description = "The value; may be empty. Default: the bytes of standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _file = new("--file")
    {
        Description = "Take the value from this file, byte for byte; - is standard input.",
        HelpName = "FILE",
    };

    private readonly Option<long> _lease = LeaseId.Option("--lease", "Attach the key to this lease.");

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony put greeting hello",
        "harmony put logo --file logo.png",
        "date | harmony put last-run",
        "harmony put --lease 694d81417acd4754 owner me",
        "harmony put --hex 00ff 0102030405",
    ];

    /// <inheritdoc/>
    public string Notes => "The command returns when a majority of the members has the write on disk.";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("put", "Store a value under a key.") { _key, _value, _file, _lease, _keys.Hex };
        _keys.Check(command, _key, allowEmpty: false);
        _keys.Check(command, _value, allowEmpty: true);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        byte[] value = (arguments.GetValue(_value), arguments.GetValue(_file)) switch
        {
            (null, var file) => await Task.Run(() => ReadValue(file, cancellationToken), cancellationToken),
            (_, null) => _keys.Bytes(arguments, _value),
            _ => throw new CommandException(ExitCode.Usage, "VALUE and --file exclude each other", "give one of them"),
        };
        using HarmonyDbClient client = globals.Connect(arguments);
        var request = new PutRequest(_keys.Bytes(arguments, _key), value) { Lease = arguments.GetValue(_lease) };
        PutResult result = await client.PutAsync(request, cancellationToken);
        host.Terminal.WriteLine(globals.Format(arguments) == OutputFormat.Json
            ? JsonReport.Put(result)
            : $"OK, revision {result.Header.Revision}");
        return ExitCode.Success;
    }

    private byte[] ReadValue(string? file, CancellationToken cancellationToken)
    {
        using var input = new InputBuffer(
            file is null or "-" ? host.OpenInput() : TextInput.OpenFile(file), cancellationToken);
        while ((file is not null || !host.Terminal.IsInputInteractive) && input.Fill())
        {
            if (input.Buffered.Length > MaxValueBytes)
            {
                throw new CommandException(
                    ExitCode.Failed, $"the value is larger than {ByteText.Size(MaxValueBytes)}",
                    "split it over several keys");
            }
        }

        // An unquoted empty variable in a script must not erase a value.
        return file is null && input.Buffered.IsEmpty
            ? throw new CommandException(
                ExitCode.Usage, "VALUE is missing, and standard input has none", "harmony put --help")
            : input.Buffered.ToArray();
    }
}
