using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive status</c>: what can be restored.</summary>
internal sealed class ArchiveStatusCommand(CommandHost host, GlobalOptions globals) : ArchiveCommand(host, globals)
{
    public override string[] Examples => ["harmony archive status s3://backups/shop --key-file archive.key"];

    public override string Notes =>
        "The exit code is 1 for a fork or a corrupt object, and 3 if nothing is restorable. It reads few objects; "
        + "harmony archive verify reads all that a restore needs.";

    protected override Command DescribeOwn() => new("status", "List the restorable ranges and the marks.");

    protected override async Task RunAsync(ArchiveOptions options, ParseResult arguments, CancellationToken token)
    {
        ArchiveStatus status = await ProgressDisplay.SpinAsync(
            Terminal, "reading", () => new HarmonyArchive(options).StatusAsync(token));
        if (IsJson(arguments))
        {
            Terminal.WriteLine(JsonSerializer.Serialize(
                new { timelines = status.Timelines.Select(Json), problems = status.Problems }));
        }
        else if (status.Timelines.Count > 0)
        {
            Print(status.Timelines);
        }

        if (status.Problems.Count > 0)
        {
            throw new CommandException(
                ExitCode.Failed, string.Join(' ', status.Problems), "harmony archive verify URL");
        }

        if (status.Timelines.All(timeline => timeline.Ranges.Count == 0))
        {
            throw new CommandException(
                ExitCode.NotFound, "nothing is restorable", "check the URL, and the health of the cluster's members");
        }
    }

    private static object Json(ArchiveTimeline timeline) => new
    {
        number = timeline.Number,
        cluster_id = $"{timeline.ClusterId}",
        state = timeline.State,
        origin = timeline.Origin,
        ranges = timeline.Ranges.Select(range => new
        {
            from = Time(range.From),
            to = Time(range.To),
            first_index = $"{range.FirstIndex}",
            last_index = $"{range.LastIndex}",
        }),
        marks = timeline.Marks.Select(m => new { name = m.Name, index = $"{m.Index}", time = Time(m.Time) }),
    };

    private static string Time(DateTimeOffset? time) => time is { } known ? ArchiveRange.Format(known) : "-";

    private void Print(IReadOnlyList<ArchiveTimeline> timelines)
    {
        Terminal.WriteTable(
            [">timeline", "state", "from", "to", "indexes", "origin", "cluster"],
            timelines.SelectMany(t => t.Ranges.DefaultIfEmpty(), string[] (t, range) =>
            [
                $"{t.Number}", t.State, Time(range?.From), Time(range?.To), $"{range?.FirstIndex}-{range?.LastIndex}",
                t.Origin, $"{t.ClusterId:x16}",
            ]));
        if (timelines.Any(timeline => timeline.Marks.Count > 0))
        {
            Terminal.WriteLine("");
            Terminal.WriteTable(
                [">timeline", ">index", "time", "mark"],
                from t in timelines
                from mark in t.Marks
                select new[] { $"{t.Number}", $"{mark.Index}", Time(mark.Time), mark.Name });
        }
    }
}
