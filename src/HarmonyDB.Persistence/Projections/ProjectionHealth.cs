using HarmonyDB.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Persistence;

/// <summary>Judges a node's projections. They are never worse than degraded, since a restart would not help.</summary>
internal static class ProjectionHealth
{
    private const int MaxNamedEvents = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1.5);

    public static async Task<HealthCheckResult> CheckAsync(ProjectionNode node, CancellationToken cancellationToken)
    {
        BackgroundWork.Begin();
        if (!node.HasStarted)
        {
            return HealthCheckResult.Degraded("The projections are starting.");
        }

        Finding[] found = await Task.WhenAll(node.All
            .OrderBy(context => context.Keys.Name, StringComparer.Ordinal)
            .Select(context => ExamineAsync(context, cancellationToken))).ConfigureAwait(false);
        string parked = string.Concat(found.Select(finding => finding.Parked));
        return found.Select(finding => finding.Problem).OfType<string>().ToArray() is [_, ..] problems
            ? HealthCheckResult.Degraded(string.Join('\n', problems) + parked)
            : HealthCheckResult.Healthy($"All projections are running.{parked}");
    }

    private static async Task<Finding> ExamineAsync(ProjectionContext context, CancellationToken cancellationToken)
    {
        ProjectionKeys keys = context.Keys;
        IHarmonyDb database = context.Database.WithTimeout(Timeout);
        var catalog = new ProjectionCatalog(database);
        try
        {
            StoredProjection stored =
                await StoredProjection.ReadAsync(database, keys, cancellationToken).ConfigureAwait(false);
            context.ThrowIfDefinitionDiffers(
                stored.Checkpoint is { } value ? ProjectionJson.DecodeCheckpoint(value) : null);
            ProjectionStatus status = await catalog.SampleAsync(keys, cancellationToken).ConfigureAwait(false);
            if (status.Parked == 0)
            {
                return new Finding(ProblemOf(context, status));
            }

            List<ProjectionFailure> first = await catalog.ParkedAsync(keys.Name, keys.Version, cancellationToken)
                .Take(MaxNamedEvents).ToListAsync(cancellationToken).ConfigureAwait(false);
            return new Finding(
                ProblemOf(context, status),
                $"\nThe projection {keys} has parked {status.Parked} of its events: {string.Join("; ", first)}");
        }
        catch (InvalidDataException e)
        {
            return new Finding(e.Message);
        }
        catch (HarmonyException e)
        {
            return new Finding($"The status of the projection {keys} cannot be read: {e.Message}");
        }
    }

    private static string? ProblemOf(ProjectionContext context, ProjectionStatus status)
    {
        string? problem = status switch
        {
            { State: ProjectionState.Dropping } => "is being dropped.",
            { State: ProjectionState.Paused } => "is paused.",
            { Failure: { } failure } => $"has failed in attempt {failure.Attempts}: {failure}",
            { State: ProjectionState.Stopped } => "has no owner.",
            { State: ProjectionState.CatchingUp } => $"is catching up, at offset {status.Position}.",
            { MissedPosition: { } missed } when !context.Projection.AllowsMissedEvents =>
                $"misses events that were deleted before it got them; the newest had offset {missed}.",
            _ => null,
        };
        string held =
            status.HeldEvents > 0 ? $" It {HeldEventsCheck.Describe(status.HeldEvents, status.HeldBytes)}" : "";
        return problem is null ? null : $"The projection {context.Keys} {problem}{held}";
    }

    // Parked events stay until a rebuild. If they degraded the check, they would hide every later problem.
    private sealed record Finding(string? Problem, string Parked = "");
}
