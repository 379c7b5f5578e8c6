using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive mark</c>: names the present state, for a later restore.</summary>
internal sealed class ArchiveMarkCommand(CommandHost host, GlobalOptions globals) : ArchiveRequestCommand(host, globals)
{
    private readonly Argument<string> _name = new("NAME") { Description = "The mark's name, 1 to 200 characters." };

    public override string[] Examples => ["harmony archive mark before-migration"];

    public override string Notes =>
        "It returns once the mark can be restored, and waits up to a minute unless --timeout is shorter. A name that "
        + "was set twice can be restored only by its index. With authentication it needs the role root.";

    public override string UnknownOutcomeRemedy => "harmony archive status URL shows whether the mark was set";

    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string name = arguments.GetRequiredValue(_name);
        ArchiveMarkResponse mark = await CallAsync(
            arguments,
            "archiving the mark",
            EtcdMethods.ArchiveMark,
            new ArchiveMarkRequest { Name = name },
            ArchiveMarkResponse.Parser,
            cancellationToken);
        Print(
            arguments,
            $"mark {ByteText.ForLine(name)} at index {mark.Index} can be restored",
            JsonSerializer.Serialize(new { name, index = $"{mark.Index}" }));
        return ExitCode.Success;
    }

    protected override Command DescribeOwn() => new("mark", "Name a running cluster's state, to restore it.") { _name };
}
