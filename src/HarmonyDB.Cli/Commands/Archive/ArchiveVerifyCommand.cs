using System.CommandLine;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive verify</c>: a rehearsal of a restore.</summary>
internal sealed class ArchiveVerifyCommand(CommandHost host, GlobalOptions globals) : ArchiveCommand(host, globals)
{
    private readonly ArchiveTarget _target = new();
    private readonly Option<string> _scratch = new("--scratch-dir")
    {
        Description = "A directory with space for the database. [default: the temporary directory]",
        HelpName = "DIR",
    };

    public override string[] Examples => ["harmony archive verify s3://backups/shop --key-file archive.key"];

    public override string Notes =>
        "It reads one base and its log up to the target, by default the newest state. The archive is not changed.";

    protected override Command DescribeOwn() =>
        _target.AddTo(new Command("verify", "Restore a copy, check its state hash, and delete it.") { _scratch });

    protected override async Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token)
    {
        string scratch = arguments.GetValue(_scratch) ?? Path.GetTempPath();
        ArchiveRestoreResult result = await _target.RunAsync(
            Terminal, "verifying", arguments, to => new HarmonyArchive(given.Options).VerifyAsync(scratch, to, token));
        Terminal.WriteLine(IsJson(arguments)
            ? ArchiveTarget.Json(result, withMember: false)
            : $"{ArchiveTarget.Summary(result)} can be restored");
    }
}
