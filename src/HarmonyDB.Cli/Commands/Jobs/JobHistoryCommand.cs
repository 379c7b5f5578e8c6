using System.CommandLine;
using System.Globalization;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Collections;

namespace HarmonyDB.Cli.Commands.Jobs;

/// <summary><c>harmony jobs history</c>: shows a job's last attempts.</summary>
internal sealed class JobHistoryCommand(CommandHost host, GlobalOptions globals) : JobCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony jobs history report", "harmony jobs history report -w json"];

    /// <inheritdoc/>
    public override string Notes => "The newest comes first. With -w json, a failure also has its stack trace.";

    /// <inheritdoc/>
    public override Command Describe() => new("history", "Show the last 20 attempts of a job.") { Name };

    protected override async Task RunAsync(HarmonyJobs jobs, ParseResult arguments, CancellationToken cancellationToken)
    {
        List<RecordedRun> runs = [.. await jobs.HistoryAsync(arguments.GetRequiredValue(Name), cancellationToken)];
        if (IsJson(arguments))
        {
            runs.ForEach(run => Terminal.WriteLine(JsonReport.Write(json =>
            {
                WriteFields(json, run);
                json.WriteString("stack_trace", run.StackTrace);
            })));
        }
        else if (runs.Count == 0)
        {
            Terminal.WriteRemark("No run is recorded.");
        }
        else
        {
            Terminal.WriteTable(
                ["STARTED", ">ATTEMPT", "NODE", ">SECONDS", "OUTCOME", "ERROR?"],
                runs.Select(run => (string[])
                [
                    Text(run.Started)!, ByteText.Number(run.Attempt), run.Node,
                    run.Duration?.TotalSeconds.ToString("F3", CultureInfo.InvariantCulture) ?? "-", OutcomeOf(run),
                    run.Error ?? "",
                ]));
        }
    }
}
