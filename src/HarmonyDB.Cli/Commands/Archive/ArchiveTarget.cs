using System.CommandLine;
using System.Text.Json.Nodes;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Snapshots;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>The point that <c>restore</c> and <c>verify</c> replay to: its options, progress and result.</summary>
internal sealed class ArchiveTarget
{
    private readonly Lock _printing = new();
    private readonly Option<DateTimeOffset?> _time = TimeOption("--time", "Include no write after this time");
    private readonly Option<int> _timeline = TimelineOption();
    private readonly Option<ulong> _index = new("--index") { Description = "The last log index.", HelpName = "N" };
    private readonly Option<string> _mark = new("--mark") { Description = "Stop at this mark.", HelpName = "NAME" };

    public static Option<DateTimeOffset?> TimeOption(string name, string description) => new(name)
    {
        Description = $"{description}: 2026-03-01T14:30:00Z, or as a log or date prints it.",
        HelpName = "TIME",
        CustomParser = result =>
        {
            try
            {
                return TimeText.Parse(name, result.Tokens[0].Value, TimeProvider.System);
            }
            catch (FormatException e)
            {
                result.AddError(e.Message);
                return null;
            }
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
            Progress = done => Print(() => report(new TransferProgress((long)(done * 100), (long)(done * 100)))),
            Notice = text => Print(() => ProgressDisplay.WriteRemark(terminal, text)),
        }));

    // The restore calls back on any thread.
    private void Print(Action print)
    {
        lock (_printing)
        {
            print();
        }
    }
}
