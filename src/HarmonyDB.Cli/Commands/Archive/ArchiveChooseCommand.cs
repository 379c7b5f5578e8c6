using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive choose</c>: decides which cluster continues an archive.</summary>
internal sealed class ArchiveChooseCommand(CommandHost host, GlobalOptions globals) : ArchiveCommand(host, globals)
{
    private readonly Option<int> _timeline = ArchiveTarget.TimelineOption("End a fork: make this timeline current.");
    private readonly Option<string> _clusterId = new("--cluster-id")
    {
        Description = "Begin a timeline for this cluster, such as a restored or recovered one.",
        HelpName = "HEX",
    };

    private readonly Option<bool> _force =
        new("--force") { Description = "With --cluster-id: do not check that the old cluster has stopped uploading." };

    public override string[] Examples =>
    [
        "harmony archive choose s3://backups/shop --timeline 2",
        "harmony archive choose s3://backups/shop --cluster-id 5d1c0e7a9b3f4a21",
    ];

    public override string Notes =>
        "Nothing is deleted. --cluster-id watches the archive for some seconds, and fails if the old cluster uploads.";

    protected override Command DescribeOwn() =>
        new("choose", "Choose the timeline or cluster that continues the archive.") { _timeline, _clusterId, _force };

    protected override async Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token)
    {
        var archive = new HarmonyArchive(given.Options);
        bool isForced = arguments.GetValue(_force);
        await ((arguments.GetValue(_timeline), arguments.GetValue(_clusterId)) switch
        {
            (_, null) when isForced => throw new ArgumentException("--force needs --cluster-id."),
            (not 0 and var timeline, null) => archive.ChooseAsync(timeline, token),
            (0, { } hex) => ProgressDisplay.SpinAsync(
                Terminal, "taking over", () => archive.TakeOverAsync(ParseId(hex), isForced, token)),
            _ => throw new ArgumentException("Give either --timeline or --cluster-id."),
        });
        var current = (await Catalog.ReadAsync(archive.Objects, token)).Current!;
        Terminal.WriteLine(IsJson(arguments)
            ? JsonSerializer.Serialize(new { timeline = current.Number, cluster_id = $"{current.ClusterId}" })
            : $"timeline {current.Number} of cluster {current.ClusterId:x16} is current");
        if (arguments.GetValue(_clusterId) is not null)
        {
            Terminal.WriteRemark(
                "A running cluster with this id begins to upload in about 10 s. Check harmony archive status. If the "
                + $"id is wrong, undo this with --timeline {current.Follows}.");
        }
    }

    private static ulong ParseId(string hex) =>
        ulong.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) && id != 0
            ? id
            : throw new ArgumentException("--cluster-id must be a cluster's ID in hexadecimal.");
}
