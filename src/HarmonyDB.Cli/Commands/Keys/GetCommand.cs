using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Keys;

/// <summary><c>harmony get</c>: reads a key, or all keys with a prefix.</summary>
internal sealed class GetCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly KeyArguments _keys = new();
    private readonly ReadOptions _options = new();
    private readonly Argument<string> _key = new("KEY")
    {
        Description = "The key. With --prefix it is a prefix, and \"\" matches every key.",
    };

    private readonly Option<bool> _prefix = new("--prefix") { Description = "Read all keys that begin with KEY." };
    private readonly Option<bool> _raw = new("--raw")
    {
        Description = "Write the exact bytes of the value, without a newline. A terminal still gets escapes.",
    };

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony get greeting",
        "harmony get greeting --rev 12",
        "harmony get logo --raw > logo.png",
        "harmony get --prefix unicode/26 --limit 10",
        "harmony get --prefix \"\" --count-only",
    ];

    /// <inheritdoc/>
    public string Notes =>
        "Reads are linearizable unless --serializable is given. A prefix is read in pages, all at one revision. "
        + "The exit code is 3 if the key does not exist.";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("get", "Print the value of a key, or all keys with a prefix.")
        {
            _key, _prefix, _raw, _keys.Hex,
        };
        _options.AddTo(command);
        _keys.CheckKeyOrPrefix(command, _key, _prefix);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        byte[] key = _keys.Bytes(arguments, _key);
        (bool isPrefix, bool isHex) = (arguments.GetValue(_prefix), arguments.GetValue(_keys.Hex));
        OutputFormat format = globals.Format(arguments);
        RangeRequest request = _options.Request(
            arguments, key.Length == 0 ? RangeEnd.FirstKey : key, isPrefix ? RangeEnd.OfPrefix(key) : default);
        bool isValue = !isPrefix && !request.CountOnly && !request.KeysOnly && format == OutputFormat.Table;
        if (arguments.GetValue(_raw) && !isValue)
        {
            throw new CommandException(
                ExitCode.Usage,
                "--raw prints one value, so it excludes --prefix, --keys-only, --count-only and -w json",
                "harmony export writes many keys exactly");
        }

        using HarmonyDbClient client = globals.Connect(arguments);
        var read = await PagedRead.StartAsync(client, request, cancellationToken);
        bool isMissing = !isPrefix && !request.CountOnly && read.First is null;
        if (isMissing && format == OutputFormat.Table)
        {
            string name = ByteText.ForLine(arguments.GetRequiredValue(_key));
            string at = request.Revision > 0 ? $" at revision {request.Revision}" : "";
            throw new CommandException(
                ExitCode.NotFound, $"there is no key {name}{at}", $"harmony get --prefix {name}");
        }

        if (isValue)
        {
            PrintValue(read.First!.Value.Span, arguments.GetValue(_raw), isHex);
        }
        else
        {
            await new KeyValuePrinter(host, format, isHex).PrintAsync(read, request, cancellationToken);
        }

        return isMissing ? ExitCode.NotFound : ExitCode.Success;
    }

    private void PrintValue(ReadOnlySpan<byte> value, bool isRaw, bool isHex)
    {
        if (isRaw && !host.Terminal.IsInteractive)
        {
            using Stream output = host.OpenOutput();
            output.Write(value);
        }
        else
        {
            host.Terminal.WriteLine(isHex ? Convert.ToHexStringLower(value) : ByteText.ForWhole(value));
        }
    }
}
