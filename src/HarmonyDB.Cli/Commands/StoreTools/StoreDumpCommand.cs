using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Cli.Commands.StoreTools;

/// <summary><c>harmony store dump</c>: a store file as text.</summary>
internal sealed class StoreDumpCommand(CommandHost host, GlobalOptions globals) : StoreToolCommand(host, globals)
{
    private readonly Option<string> _output = new("--output", "-o")
    {
        Description = "The file to create, or - for standard output. An existing file is not overwritten.",
        HelpName = "TEXT_FILE",
        DefaultValueFactory = _ => "-",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony store dump data/store.hdb -o store.txt", "harmony store dump data/store.hdb | gzip > store.txt.gz"];

    /// <inheritdoc/>
    public override string Notes =>
        "The format is described in docs/internals/format.md. TEXT_FILE appears when it is complete. "
            + "The node that uses the file must be stopped.";

    /// <inheritdoc/>
    protected override Command DescribeBeyondFile() => new("dump",
        "Write all trees of a store file as text, which 'harmony store load' reads.") { _output };

    /// <inheritdoc/>
    protected override async Task<int> RunAsync(string path, ParseResult arguments, CancellationToken cancellationToken)
    {
        using var store = OpenReadOnly(path);
        using var reader = store.BeginRead();
        var total = reader.ListStoredTrees()
            .Sum(name => reader.TryOpenTree(name, out TreeReader tree) ? tree.Count : 0);
        var target = arguments.GetRequiredValue(_output);
        if (target == "-")
        {
            await using var output = Host.OpenOutput();
            await Task.Run(() => StoreDump.Write(store, reader, output, null, cancellationToken), cancellationToken);
            return ExitCode.Success;
        }

        var summary = await StoreReplacement.WriteAsync(Disk, FullPathOfNewFile(target), async temporary =>
        {
            await using var file = new DiskFileStream(Disk, temporary);
            var written = await WithRecordsAsync(
                "dumping", total, progress => StoreDump.Write(store, reader, file, progress, cancellationToken));
            file.FlushToDevice();
            return written;
        });
        Terminal.WriteLine(IsJson(arguments)
            ? StoreLoadCommand.Json(summary)
            : $"{ByteText.Number(summary.RecordCount)} records of {ByteText.Number(summary.TreeCount)} trees "
                + $"written to {target}");
        return ExitCode.Success;
    }
}
