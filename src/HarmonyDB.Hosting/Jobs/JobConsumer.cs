using HarmonyDB.Collections;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>Runs the occurrences of a job that this node claims, and records each attempt.</summary>
internal sealed partial class JobConsumer<TJob>(IServiceProvider services, JobStore store, HarmonyJobOptions options)
    : ScopedConsumer<DateTimeOffset, TJob>(services, store.Queue, options.Worker)
    where TJob : class, IRecurringJob
{
    // Within what a timer can wait.
    private static readonly TimeSpan MaxOverrunWait = TimeSpan.FromDays(40);

    protected override int Limit => 1;

    protected override int MaxAttempts => options.MaxAttempts;

    protected override bool IsExclusive => true;

    protected override async Task HandleAsync(Delivery<DateTimeOffset> delivery, CancellationToken token)
    {
        if (await BeginAsync(delivery).ConfigureAwait(false) is not { } attempt)
        {
            delivery.IsSettled = true;
            Queue.Store.Held.Remove(delivery.Claim);
            return;
        }

        if (attempt.Claim != delivery.Claim.Token)
        {
            await GiveUpAsync(null).ConfigureAwait(false);
            return;
        }

        try
        {
            token.ThrowIfCancellationRequested();
            LogBegins(Logger, store.Name, attempt.Number, attempt.Due);
            using ITimer? overrun = WarnOfOverrun(attempt);
            var run = new JobRun(store.Name, attempt.Due, attempt.Number);
            await InScopeAsync(store.Name, (job, cancel) => job.RunAsync(run, cancel), token).ConfigureAwait(false);
        }
        catch (Exception) when (token.IsCancellationRequested)
        {
            LogCancelled(Logger, store.Name, attempt.Due);
            await EndAsync(JobOutcome.Cancelled, null, isFinal: false).ConfigureAwait(false);
            throw;
        }
        catch (Exception e) when (IsLackOfSpace(e))
        {
            await EndAsync(JobOutcome.Cancelled, e, isFinal: false).ConfigureAwait(false);
            throw;
        }
        catch (Exception e) when (attempt.Number < options.MaxAttempts)
        {
            await EndAsync(JobOutcome.Failed, e, isFinal: false).ConfigureAwait(false);
            throw;
        }
        catch (Exception e)
        {
            await GiveUpAsync(e).ConfigureAwait(false);
            throw;
        }

        LogSucceeded(Logger, store.Name, attempt.Due);
        await EndAsync(JobOutcome.Succeeded, null, isFinal: true).ConfigureAwait(false);

        string? ErrorOf(Exception? cause) => cause is null ? attempt.Error : FailedAttempt.ErrorOf(cause);

        Task GiveUpAsync(Exception? cause)
        {
            LogGivesUp(Logger, cause, store.Name, attempt.Due, attempt.Number, ErrorOf(cause));
            return EndAsync(JobOutcome.Failed, cause, isFinal: true);
        }

        async Task EndAsync(JobOutcome outcome, Exception? cause, bool isFinal)
        {
            JobAttempt ended = attempt with { Outcome = outcome, Error = ErrorOf(cause), Ended = Time.GetUtcNow() };
            string? stackTrace = cause is null ? null : FailedAttempt.StackTraceOf(cause);
            string result = outcome switch
            {
                JobOutcome.Succeeded => "succeeded",
                JobOutcome.Cancelled => "cancelled",
                _ => isFinal ? "given_up" : "failed",
            };
            WorkMetrics.JobEnded(options.Database, store.Name, result, ended.Ended.Value - ended.Started);
            try
            {
                await PersistAsync(() => store.EndAsync(delivery, ended, isFinal, stackTrace)).ConfigureAwait(false);
            }
            catch (DeliveryLostException)
            {
                // An earlier try has committed, or another node runs the occurrence now.
            }
        }
    }

    protected override void Measure(string outcome, TimeSpan duration)
    {
        // A job has its own instruments, and not each of its deliveries is an attempt.
    }

    // Returns null if the item was replaced since its claim, as by a pause.
    private async Task<JobAttempt?> BeginAsync(Delivery<DateTimeOffset> delivery)
    {
        try
        {
            return await PersistAsync(() => store.BeginAsync(delivery)).ConfigureAwait(false);
        }
        catch (DeliveryLostException)
        {
            return null;
        }
    }

    // A retry that begins after the following occurrence warns at once.
    private ITimer? WarnOfOverrun(JobAttempt attempt)
    {
        DateTimeOffset following = store.Own.After(attempt.Number > 1 ? attempt.Due : attempt.Started).Due;
        var left = TimeSpan.FromTicks(Math.Max(0, (following - Time.GetUtcNow()).Ticks));
        return left > MaxOverrunWait
            ? null
            : Time.CreateTimer(_ => LogSkips(Logger, store.Name, attempt.Due, following), null, left, TimeSpan.Zero);
    }

    [LoggerMessage(LogLevel.Information, "The job \"{Job}\" begins attempt {Attempt} of its run of {Due:u}.")]
    private static partial void LogBegins(ILogger logger, string job, int attempt, DateTimeOffset due);

    [LoggerMessage(
        111,
        LogLevel.Warning,
        "The job \"{Job}\" is still running or retrying its run of {Due:u}, and skips its occurrences from {Skipped:u} "
        + "until that ends. If an attempt hangs, give the job a Timeout.",
        EventName = "JobSkips")]
    private static partial void LogSkips(ILogger logger, string job, DateTimeOffset due, DateTimeOffset skipped);

    [LoggerMessage(LogLevel.Information, "The job \"{Job}\" has completed its run of {Due:u}.")]
    private static partial void LogSucceeded(ILogger logger, string job, DateTimeOffset due);

    [LoggerMessage(
        LogLevel.Warning, "The job \"{Job}\" was cancelled in its run of {Due:u}: the host stops, or lost the claim.")]
    private static partial void LogCancelled(ILogger logger, string job, DateTimeOffset due);

    [LoggerMessage(
        LogLevel.Error,
        "The job \"{Job}\" gives up its run of {Due:u} after {Attempts} attempts, and waits for the next: {Error}")]
    private static partial void LogGivesUp(
        ILogger logger, Exception? cause, string job, DateTimeOffset due, int attempts, string? error);
}
