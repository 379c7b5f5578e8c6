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
    private readonly Option<TimeSpan> _maxAge = Durations.LongOption(
        "--max-age", "Fail if the last upload is older, such as 5m. An idle cluster uploads about once a minute.");

    public override string[] Examples =>
    [
        "harmony archive status s3://backups/shop --key-file archive.key",
        "harmony archive status --config n1.conf --max-age 5m",
    ];

    public override string Notes =>
        "The exit code is 1 if the archive is unhealthy or older than --max-age, and 3 if nothing is restorable. "
        + "Damage that a later base has healed is a warning. It reads few objects; harmony archive verify reads all "
        + "that a restore needs.";

    protected override Command DescribeOwn() => new("status", "List the restorable ranges and the marks.") { _maxAge };

    protected override async Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token)
    {
        ArchiveStatus status = await ProgressDisplay.SpinAsync(
            Terminal, "reading", () => new HarmonyArchive(given.Options).StatusAsync(token));
        if (IsJson(arguments))
        {
            Terminal.WriteLine(JsonSerializer.Serialize(new
            {
                timelines = status.Timelines.Select(Json),
                problems = status.Problems,
                healthy = status.IsHealthy,
                uploaded_at = status.UploadedAt is null ? null : Time(status.UploadedAt),
            }));
        }
        else if (status.Timelines.Count > 0)
        {
            Print(status.Timelines);
            Terminal.WriteLine("");
            Terminal.WriteLine(DescribeLastUpload(status));
        }

        Judge(status, arguments.GetValue(_maxAge, TimeSpan.MaxValue));
    }

    private void Judge(ArchiveStatus status, TimeSpan maxAge)
    {
        if (status is { IsHealthy: false, Problems.Count: > 0 })
        {
            throw new CommandException(
                ExitCode.Failed, string.Join(' ', status.Problems), "harmony archive verify URL");
        }

        foreach (string problem in status.Problems)
        {
            Terminal.WriteRemark($"warning: {ByteText.ForLine(problem)}");
        }

        if (status.Timelines.All(timeline => timeline.Ranges.Count == 0))
        {
            throw new CommandException(
                ExitCode.NotFound, "nothing is restorable", "check the URL, and the health of the cluster's members");
        }

        if ((Clock.GetUtcNow() - status.UploadedAt ?? TimeSpan.MaxValue) > maxAge)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"the archive is older than --max-age: {DescribeLastUpload(status)}",
                "check that the cluster runs, and the health of its members");
        }
    }

    private string DescribeLastUpload(ArchiveStatus status) => (Clock.GetUtcNow() - status.UploadedAt) switch
    {
        null => "no upload is known",
        { TotalSeconds: <= -1 } age =>
            $"last upload at {Time(status.UploadedAt)}, {Durations.Format(-age)} ahead of this machine's clock",
        { } age => $"last upload at {Time(status.UploadedAt)}, {Durations.Format(age)} ago",
    };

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
