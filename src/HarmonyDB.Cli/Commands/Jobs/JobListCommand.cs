using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Collections;

namespace HarmonyDB.Cli.Commands.Jobs;

/// <summary><c>harmony jobs list</c>: shows each job's state, and its last and next run.</summary>
internal sealed class JobListCommand(CommandHost host, GlobalOptions globals) : JobCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony jobs list", "harmony jobs list -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "A job is overdue if a run is over a minute late by this machine's clock. It is given up from a run that has "
        + "used up its attempts until its next success.";

    /// <inheritdoc/>
    public override Command Describe() => new("list", "List the jobs, with their last and their next run.");

    protected override async Task RunAsync(HarmonyJobs jobs, ParseResult arguments, CancellationToken cancellationToken)
    {
        List<HarmonyJobStatus> all = [.. await jobs.ListAsync(cancellationToken)];
        if (IsJson(arguments))
        {
            all.ForEach(job => Terminal.WriteLine(JsonReport.Write(json => Write(json, job))));
        }
        else if (all.Count == 0)
        {
            Terminal.WriteRemark("There are no jobs.");
        }
        else
        {
            Terminal.WriteTable(
                ["NAME", "STATE", "SCHEDULE", "LAST RUN", "OUTCOME", "NEXT RUN"],
                all.Select(job => (string[])
                [
                    job.Name, StateOf(job), job.Schedule is null ? "none" : $"{job.Schedule} {job.TimeZone}",
                    Text(job.LastRun?.Started) ?? "-", job.LastRun is { } run ? OutcomeOf(run) : "-",
                    Text(job.NextRun) ?? "-",
                ]));
        }
    }

    private static string StateOf(HarmonyJobStatus job) => job switch
    {
        { IsPaused: true } => "paused",
        { IsDeclared: false } => "not declared",
        { IsOverdue: true } => "overdue",
        { IsGivenUp: true } => "given up",
        { LastRun.Outcome: JobOutcome.Failed } => "retrying",
        { LastRun: { Attempt: > 1, Outcome: not JobOutcome.Succeeded } } => "retrying",
        _ => "ok",
    };

    private static void Write(Utf8JsonWriter json, HarmonyJobStatus job)
    {
        json.WriteString("name", job.Name);
        json.WriteString("schedule", job.Schedule);
        json.WriteString("time_zone", job.TimeZone);
        json.WriteBoolean("declared", job.IsDeclared);
        json.WriteBoolean("paused", job.IsPaused);
        json.WriteBoolean("overdue", job.IsOverdue);
        json.WriteBoolean("given_up", job.IsGivenUp);
        json.WriteString("next_run", Text(job.NextRun));
        json.WriteString("last_success", Text(job.LastSuccess));
        if (job.LastRun is { } run)
        {
            json.WriteStartObject("last_run");
            WriteFields(json, run);
            json.WriteEndObject();
        }
    }
}
