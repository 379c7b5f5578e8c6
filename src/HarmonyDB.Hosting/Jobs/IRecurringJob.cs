namespace HarmonyDB.Hosting;

/// <summary>The work of a job for <c>AddHarmonyJob</c>. Each attempt has its own service scope.</summary>
public interface IRecurringJob
{
    /// <summary>Does the work of one occurrence, at least once. An exception retries it.</summary>
    /// <param name="run">The occurrence.</param>
    /// <param name="cancellationToken">
    /// Cancelled when the claim is lost or cannot be renewed in time, or the time to drain is over. The occurrence then
    /// runs again, even if this method returns. <see cref="HarmonyJobOptions.Timeout"/> cancels it too.
    /// </param>
    Task RunAsync(JobRun run, CancellationToken cancellationToken);
}

/// <summary>An attempt at one occurrence of a recurring job. Immutable.</summary>
/// <param name="name">The job's name.</param>
/// <param name="due">When the occurrence was scheduled.</param>
/// <param name="attempt">The number of the attempt.</param>
public sealed class JobRun(string name, DateTimeOffset due, int attempt)
{
    /// <summary>The job's name.</summary>
    public string Name => name;

    /// <summary>When the occurrence was scheduled. All its attempts have the same time, so it can be a key.</summary>
    public DateTimeOffset Due => due;

    /// <summary>The number of the attempt, from 1. Exceptions and crashes raise it.</summary>
    public int Attempt => attempt;
}
