using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Cli.Commands.StoreTools;

/// <summary><c>harmony store load</c>: a store file from text.</summary>
internal sealed class StoreLoadCommand(CommandHost host, GlobalOptions globals) : StoreToolCommand(host, globals)
{
    // The page size is in the first lines.
    private const int HeaderBytes = 128;

    private readonly Argument<string> _input = new("TEXT_FILE")
    {
        Description = "The output of 'harmony store dump', or - for standard input.",
    };
    private readonly Option<int> _pageSize = new("--page-size")
    {
        Description = "The page size of the new file in bytes, a power of two from 4096 to 65536. Default: that of "
            + "the dumped file.",
        HelpName = "BYTES",
    };

    /// <inheritdoc/>
    public override string[] Examples =>
        ["harmony store load new.hdb store.txt", "zcat store.txt.gz | harmony store load new.hdb - --page-size 16384"];

    /// <inheritdoc/>
    public override string Notes => "FILE must not exist; it appears when the whole dump has been read and verified.";

    /// <inheritdoc/>
    protected override bool CreatesFile => true;

    /// <summary>The counts of a dump.</summary>
    internal static string Json(DumpSummary summary) => JsonReport.Write(json =>
    {
        JsonReport.Number(json, "trees", summary.TreeCount);
        JsonReport.Number(json, "records", summary.RecordCount);
    });

    /// <inheritdoc/>
    protected override Command DescribeBeyondFile()
    {
        var command = new Command("load", "Create a store file from a dump.") { _input, _pageSize };
        _pageSize.Expect(
            size => size is >= StoreLimits.PageBytesMinimum and <= StoreLimits.PageBytesMaximum && int.IsPow2(size),
            "--page-size must be a power of two from 4096 to 65536.");
        return command;
    }

    /// <inheritdoc/>
    protected override async Task<int> RunAsync(string path, ParseResult arguments, CancellationToken cancellationToken)
    {
        path = FullPathOfNewFile(path);
        await using var source = OpenSource(arguments.GetRequiredValue(_input), cancellationToken);
        await using var input = TextInput.Decode(source, null, cancellationToken);
        var pageSizeBytes = arguments.GetValue(_pageSize) is > 0 and var given ? given : PageSize(input);
        var summary = await StoreReplacement.WriteAsync(Disk, path, async temporary =>
        {
            using var store = Store.Open(
                temporary, new StoreOptions { Disk = Disk, PageSizeBytes = pageSizeBytes, MaximumReaders = 4 });
            return await WithRecordsAsync(
                "loading", 0, progress => StoreDump.Load(store, input, progress, cancellationToken));
        });
        Terminal.WriteLine(IsJson(arguments)
            ? Json(summary)
            : $"{ByteText.Number(summary.RecordCount)} records of {ByteText.Number(summary.TreeCount)} trees "
                + $"loaded into {path}");
        return ExitCode.Success;
    }

    /// <summary>Looks ahead, as the standard input cannot be read twice.</summary>
    private static int PageSize(InputBuffer dump)
    {
        while (dump.Buffered.Length < HeaderBytes && dump.Fill())
        {
        }

        return StoreDump.ReadPageSize(new MemoryStream(dump.Buffered.ToArray()));
    }
}
