using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive base</c>: makes a member upload a copy of its store now.</summary>
internal sealed class ArchiveBaseCommand(CommandHost host, GlobalOptions globals) : ArchiveRequestCommand(host, globals)
{
    public override string[] Examples => ["harmony archive base"];

    public override string Notes =>
        "A restore of a later state needs no older object, so a new base shortens restores and heals damage. The "
        + "first endpoint that responds uploads it; prefer a follower. It returns once the base can be restored, and "
        + "waits up to a day unless --timeout is given. With authentication it needs the role root.";

    public override string UnknownOutcomeRemedy => "see the member's health, and run it again; that does no harm";

    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        ArchiveBaseResponse uploaded = await CallAsync(
            arguments,
            "uploading a base",
            EtcdMethods.ArchiveBase,
            new ArchiveBaseRequest(),
            ArchiveBaseResponse.Parser,
            cancellationToken);
        Print(
            arguments,
            $"a base of {ByteText.Size((long)uploaded.Bytes)} at index {uploaded.Index} can be restored",
            JsonSerializer.Serialize(new { index = $"{uploaded.Index}", bytes = $"{uploaded.Bytes}" }));
        return ExitCode.Success;
    }

    protected override Command DescribeOwn() => new("base", "Make a running member upload a new base.");
}
