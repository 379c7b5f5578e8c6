using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Snapshots;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>The point that <c>restore</c> and <c>verify</c> replay to: its options, progress and result.</summary>
internal sealed class ArchiveTarget
{
    private static readonly string[] TimeFormats =
    [
        .. from time in (string[])["HH:mm", "HH:mm:ss.FFFFFFF"]
           from zone in (string[])["'Z'", "'UTC'", "zzz", "zz"]
           from separator in (string[])["'T'", " "]
           select $"yyyy-MM-dd{separator}{time}{zone}",
    ];

    private readonly Option<DateTimeOffset?> _time = TimeOption("--time", "Include no write after this time");
    private readonly Option<int> _timeline = TimelineOption();
    private readonly Option<ulong> _index = new("--index") { Description = "The last log index.", HelpName = "N" };
    private readonly Option<string> _mark = new("--mark") { Description = "Stop at this mark.", HelpName = "NAME" };

    public static Option<DateTimeOffset?> TimeOption(string name, string description) => new(name)
    {
        Description = $"{description}, such as 2026-03-01T14:30:00Z.",
        HelpName = "TIME",
        CustomParser = result =>
        {
            const DateTimeStyles Styles = DateTimeStyles.AssumeUniversal | DateTimeStyles.AllowWhiteSpaces;
            string text = result.Tokens[0].Value.ToUpperInvariant();
            if (!DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, Styles, out var time))
            {
                result.AddError($"{name} needs a time with a zone: 2026-03-01T14:30:00Z or 2026-03-01T15:30:00+01:00.");
            }

            return time;
        },
    };

    public static Option<int> TimelineOption(string description = "Only this timeline. [default: the current history]")
    {
        var option = new Option<int>("--timeline") { Description = description, HelpName = "N" };
        option.Expect(number => number > 0, "--timeline must be 1 or more.");
        return option;
    }

    public static string Summary(ArchiveRestoreResult result) => $"{SnapshotFiles.Summary(result.Member.Content)} "
        + $"(timeline {result.Timeline}, index {result.Index}, checked at {ArchiveRange.Format(result.Time)})";

    public static string Json(ArchiveRestoreResult result, bool withMember)
    {
        JsonNode json = JsonNode.Parse(JsonReport.Snapshot(result.Member.Content, withMember ? result.Member : null))!;
        json["timeline"] = result.Timeline;
        json["index"] = $"{result.Index}";
        json["time"] = ArchiveRange.Format(result.Time);
        return json.ToJsonString();
    }

    public Command AddTo(Command command)
    {
        Option[] targets = [_time, _index, _mark];
        _index.Expect(index => index > 0, "--index must be 1 or more.");
        Array.ForEach<Option>([.. targets, _timeline], command.Add);
        command.Validators.Add(result =>
        {
            if (targets.Count(target => result.GetResult(target) is not null) > 1)
            {
                result.AddError("--time, --index and --mark exclude each other.");
            }
        });
        return command;
    }

    /// <summary>Runs the work with the given target, and shows its progress.</summary>
    public Task<T> RunAsync<T>(
        Terminal terminal, string title, ParseResult arguments, Func<ArchiveRestoreOptions, Task<T>> work) =>
        ProgressDisplay.RunAsync(terminal, title, 100, unit: "%", work: report => work(new ArchiveRestoreOptions
        {
            Time = arguments.GetValue(_time),
            Index = arguments.GetValue(_index) is > 0 and var index ? index : null,
            Mark = arguments.GetValue(_mark),
            Timeline = arguments.GetValue(_timeline) is > 0 and var timeline ? timeline : null,
            Progress = done => report(new TransferProgress((long)(done * 100), (long)(done * 100))),
        }));
}
