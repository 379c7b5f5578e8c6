using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Projections;

/// <summary><c>harmony projections list</c>: prints the status of every version of every projection.</summary>
internal sealed class ProjectionListCommand(CommandHost host, GlobalOptions globals) : ProjectionCommand(host, globals)
{
    /// <inheritdoc/>
    public override string[] Examples => ["harmony projections list", "harmony projections list -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "LAG is the age of the oldest event that is still to be handled. Errors, restores, and held, missed and "
        + "repaired events are named below the table. JSON has one line for each version.";

    /// <inheritdoc/>
    public override Command Describe() => new("list", "List the projections with their owners, lag and errors.");

    protected override async Task RunAsync(
        ProjectionCatalog catalog, ParseResult arguments, CancellationToken cancellationToken)
    {
        ProjectionStatus[] all = await catalog.ListAsync(cancellationToken)
            .OrderBy(status => status.Name, StringComparer.Ordinal)
            .ThenBy(status => status.Version)
            .ToArrayAsync(cancellationToken);
        if (IsJson(arguments))
        {
            Array.ForEach(all, status => Print(arguments, status, "", json => WriteFields(json, status)));
            return;
        }

        if (all is [])
        {
            Terminal.WriteRemark("There are no projections.");
            return;
        }

        Terminal.WriteTable(["NAME", ">VERSION", "STATE", "OWNER", ">POSITION", ">LAG", ">PARKED"], all.Select(Row));
        foreach (ProjectionStatus status in all)
        {
            foreach (string problem in ProblemsOf(status))
            {
                Terminal.WriteLine($"{status.Name}, version {status.Version}: {problem}");
            }
        }
    }

    private static string StateOf(ProjectionStatus status) =>
        JsonNamingPolicy.KebabCaseLower.ConvertName(status.State.ToString());

    private static string[] Row(ProjectionStatus status) =>
    [
        status.Name, $"{status.Version}", StateOf(status), status.Owner ?? "-", $"{status.Position}",
        string.Create(CultureInfo.InvariantCulture, $"{status.Lag.TotalSeconds:N1} s"), ByteText.Number(status.Parked),
    ];

    private static IEnumerable<string> ProblemsOf(ProjectionStatus status)
    {
        if (status.Failure is { } failure)
        {
            yield return $"attempt {failure.Attempts} failed: {ByteText.ForLine(failure.ToString())}";
        }

        if (status.HeldEvents > 0)
        {
            yield return $"it keeps {ByteText.Count(status.HeldEvents, "deleted event")} of "
                + $"{ByteText.Size(status.HeldBytes)} in the store, until it has handled them or is dropped";
        }

        if (status.MissedPosition is { } missed)
        {
            yield return $"events were deleted before it got them; the newest had offset {missed}";
        }

        if (status.RepairedPosition is { } repaired)
        {
            yield return $"it keeps the old effect of {ByteText.Count(status.RepairedEvents, "repaired event")}, from "
                + $"offset {repaired} on; deploy it with version {status.Version + 1L} to rebuild it, or run: "
                + $"harmony projections dismiss {status.Name} {status.Version}";
        }

        if (status.RestoredPosition is { } restored)
        {
            yield return $"the database was restored; the target may hold lost events after offset {restored}";
        }
    }

    private static void WriteFields(Utf8JsonWriter json, ProjectionStatus status)
    {
        json.WriteString("state", StateOf(status));
        json.WriteString("owner", status.Owner);
        JsonReport.Number(json, "position", status.Position);
        json.WriteNumber("lag_seconds", Math.Round(status.Lag.TotalSeconds, 3));
        JsonReport.Number(json, "parked", status.Parked);
        if (status.HeldEvents > 0)
        {
            JsonReport.Number(json, "held_events", status.HeldEvents);
            JsonReport.Number(json, "held_bytes", status.HeldBytes);
        }

        if (status.MissedPosition is { } missed)
        {
            JsonReport.Number(json, "missed_position", missed);
        }

        if (status.RepairedPosition is { } repaired)
        {
            JsonReport.Number(json, "repaired_events", status.RepairedEvents);
            JsonReport.Number(json, "repaired_position", repaired);
        }

        if (status.RestoredPosition is { } restored)
        {
            JsonReport.Number(json, "restored_position", restored);
        }

        if (status.Failure is { } failure)
        {
            json.WriteStartObject("failure");
            WriteFields(json, failure);
            json.WriteEndObject();
        }
    }
}
