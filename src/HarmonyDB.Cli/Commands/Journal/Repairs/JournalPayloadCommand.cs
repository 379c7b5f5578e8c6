using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary><c>harmony journal payload</c>: writes one event's payload, as <c>replace --file</c> takes it.</summary>
internal sealed class JournalPayloadCommand(CommandHost host, GlobalOptions globals) : JournalCommand(host, globals)
{
    private readonly EventArguments _event = new();
    private readonly Option<string?> _output = NameOption("--output", "FILE", "Write to this new file.");

    /// <inheritdoc/>
    public override string[] Examples => ["harmony journal payload order-17 42 -o fixed.json"];

    protected override bool ReadsJournal => false;

    protected override Command DescribeOwn()
    {
        _output.Aliases.Add("-o");
        var command = new Command("payload", "Write the payload of one event, as its serializer made it.") { _output };
        _event.AddTo(command);
        return command;
    }

    protected override async Task<int> RunAsync(
        IEventStreams streams, ParseResult arguments, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> payload = (await _event.ReadAsync(Repairs, arguments, cancellationToken)).Payload().Bytes;
        if (arguments.GetValue(_output) is { } file and not "-")
        {
            await ExportFile.WriteAsync(file, async output =>
            {
                await output.WriteAsync(payload, cancellationToken);
                return true;
            });
            Host.Terminal.WriteRemark($"wrote {ByteText.Size(payload.Length)} to {file}");
        }
        else if (Host.Terminal.IsInteractive)
        {
            Host.Terminal.WriteLine(ByteText.ForTerminal(payload.Span));
        }
        else
        {
            await using Stream output = Host.OpenOutput();
            await output.WriteAsync(payload, cancellationToken);
        }

        return ExitCode.Success;
    }
}
