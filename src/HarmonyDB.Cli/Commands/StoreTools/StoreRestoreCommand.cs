using System.CommandLine;
using System.IO.Compression;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Cli.Commands.StoreTools;

/// <summary><c>harmony store restore</c>: a store file from a backup.</summary>
internal sealed class StoreRestoreCommand(CommandHost host, GlobalOptions globals) : StoreToolCommand(host, globals)
{
    private readonly Argument<string> _source = new("BACKUP_FILE")
    {
        Description = "The output of 'harmony store backup', plain or gzip; or - for standard input.",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony store restore new.hdb monday.backup", "harmony store restore new.hdb monday.backup.gz"];

    /// <inheritdoc/>
    public override string Notes =>
        "FILE must not exist; it appears when the whole backup has been verified and flushed. It has the identity of "
            + "the original store. Do not put it into the data directory of a node whose cluster has moved on; let "
            + "that node fetch its data from the others.";

    /// <inheritdoc/>
    protected override bool CreatesFile => true;

    /// <inheritdoc/>
    protected override Command DescribeBeyondFile() => new("restore", "Create a store file from a backup.") { _source };

    /// <inheritdoc/>
    protected override bool OpensForWriting(ParseResult arguments) => true;

    /// <inheritdoc/>
    protected override async Task<int> RunAsync(string path, ParseResult arguments, CancellationToken cancellationToken)
    {
        path = FullPathOfNewFile(path);
        await using var source = OpenSource(arguments.GetRequiredValue(_source), cancellationToken);
        await using GZipStream? gzip =
            source.PeekLine(2) is [0x1f, 0x8b, ..] ? new(source, CompressionMode.Decompress, leaveOpen: true) : null;
        Stream input = gzip ?? (Stream)source;
        var summary = await StoreReplacement.WriteAsync(Disk, path, temporary => WithPagesAsync(
            "restoring", 0,
            report => StoreBackup.Restore(input, temporary, Disk, new Reports<long>(report), cancellationToken)));
        Terminal.WriteLine(IsJson(arguments)
            ? StoreBackupCommand.Json(summary)
            : $"{ByteText.Number(summary.PageCount)} pages of transaction {summary.TxId} restored to {path}");

        // This comes last, since the writer of the standard input may keep it open.
        if (input.ReadByte() >= 0)
        {
            Terminal.WriteError("the file has data after the backup, which was not read");
        }

        return ExitCode.Success;
    }
}
