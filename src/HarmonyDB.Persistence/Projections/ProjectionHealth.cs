using HarmonyDB.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Persistence;

/// <summary>Judges a node's projections. They are never worse than degraded, since a restart would not help.</summary>
internal static class ProjectionHealth
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1.5);

    public static async Task<HealthCheckResult> CheckAsync(
        IReadOnlyCollection<ProjectionContext> projections, CancellationToken cancellationToken)
    {
        string?[] found = await Task.WhenAll(projections.Select(context => ProblemAsync(context, cancellationToken)))
            .ConfigureAwait(false);
        return found.OfType<string>().Order(StringComparer.Ordinal).ToArray() is [_, ..] problems
            ? HealthCheckResult.Degraded(string.Join('\n', problems))
            : HealthCheckResult.Healthy("All projections are running.");
    }

    private static async Task<string?> ProblemAsync(ProjectionContext context, CancellationToken cancellationToken)
    {
        ProjectionStatus status;
        try
        {
            status = await new ProjectionCatalog(context.Database.WithTimeout(Timeout))
                .StatusAsync(context.Keys.Name, context.Keys.Version, cancellationToken).ConfigureAwait(false);
        }
        catch (HarmonyException e)
        {
            return $"The status of the projection {context.Keys} cannot be read: {e.Message}";
        }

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
        return context.Conflict ?? (problem is null ? null : $"The projection {context.Keys} {problem}");
    }
}
