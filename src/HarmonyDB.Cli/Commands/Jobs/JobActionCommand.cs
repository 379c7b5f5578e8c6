using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Collections;

namespace HarmonyDB.Cli.Commands.Jobs;

/// <summary><c>harmony jobs run</c>, <c>pause</c> and <c>resume</c>.</summary>
internal sealed class JobActionCommand : JobCommand
{
    private static readonly JobAction[] Actions =
    [
        new(
            "run",
            "requested",
            "Run a job now, even if it is paused.",
            "It returns without waiting for the run. A run in progress ends first.",
            jobs => jobs.RunNowAsync),
        new(
            "pause",
            "paused",
            "Hold back a job's runs and retries.",
            "An attempt in progress continues. The pause lasts through restarts and deployments.",
            jobs => jobs.PauseAsync),
        new(
            "resume",
            "resumed",
            "End a job's pause.",
            "The occurrences that the pause has held back run once in all.",
            jobs => jobs.ResumeAsync),
    ];

    private readonly JobAction _action;

    private JobActionCommand(CommandHost host, GlobalOptions globals, JobAction action)
        : base(host, globals) => _action = action;

    /// <inheritdoc/>
    public override string[] Examples => [$"harmony jobs {_action.Verb} report"];

    /// <inheritdoc/>
    public override string Notes => _action.Notes;

    /// <summary>A command for each action.</summary>
    public static IEnumerable<ICommand> Each(CommandHost host, GlobalOptions globals) =>
        Actions.Select(action => new JobActionCommand(host, globals, action));

    /// <inheritdoc/>
    public override Command Describe() => new(_action.Verb, _action.Description) { Name };

    protected override async Task RunAsync(HarmonyJobs jobs, ParseResult arguments, CancellationToken cancellationToken)
    {
        string name = arguments.GetRequiredValue(Name);
        HarmonyJobStatus? before = await jobs.GetAsync(name, cancellationToken);
        await _action.Call(jobs)(name, cancellationToken);
        Terminal.WriteLine(!IsJson(arguments) ? $"job {name} {_action.Done}" : JsonReport.Write(json =>
        {
            json.WriteString("name", name);
            json.WriteString("result", _action.Done);
        }));
        if (before is { IsDeclared: false })
        {
            Terminal.WriteRemark($"warning: no node has declared {name} lately, and it runs only on one that does");
        }
    }

    private sealed record JobAction(
        string Verb,
        string Done,
        string Description,
        string Notes,
        Func<HarmonyJobs, Func<string, CancellationToken, Task>> Call);
}
