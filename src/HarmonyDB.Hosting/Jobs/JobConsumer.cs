using System.Text;
using HarmonyDB.Collections;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>Runs the occurrences of a job that this node claims, and records each attempt.</summary>
internal sealed partial class JobConsumer<TJob>(IServiceProvider services, JobStore store, HarmonyJobOptions options)
    : ScopedConsumer<DateTimeOffset, TJob>(services, store.Queue, options.ClaimFor)
    where TJob : class, IRecurringJob
{
    protected override int Limit => 1;

    protected override bool IsExclusive => true;

    protected override async Task HandleAsync(Delivery<DateTimeOffset> delivery, CancellationToken token)
    {
        JobAttempt attempt = await PersistAsync(() => store.BeginAsync(delivery)).ConfigureAwait(false);
        if (attempt.Claim != delivery.Claim.Token)
        {
            await GiveUpAsync(null, attempt.Error ?? "Its node crashed or lost the claim.").ConfigureAwait(false);
            return;
        }

        try
        {
            token.ThrowIfCancellationRequested();
            LogBegins(Logger, store.Name, attempt.Number, attempt.Due);
            var run = new JobRun(store.Name, attempt.Due, attempt.Number);
            await InScopeAsync(job => job.RunAsync(run, token), token).ConfigureAwait(false);
        }
        catch (Exception) when (token.IsCancellationRequested)
        {
            LogCancelled(Logger, store.Name, attempt.Due);
            await EndAsync(JobOutcome.Cancelled, null, isFinal: false).ConfigureAwait(false);
            throw;
        }
        catch (Exception e) when (IsLackOfSpace(e))
        {
            await EndAsync(JobOutcome.Cancelled, Describe(e), isFinal: false).ConfigureAwait(false);
            throw;
        }
        catch (Exception e) when (attempt.Number < options.MaxAttempts)
        {
            await EndAsync(JobOutcome.Failed, Describe(e), isFinal: false).ConfigureAwait(false);
            throw;
        }
        catch (Exception e)
        {
            await GiveUpAsync(e, Describe(e)).ConfigureAwait(false);
            return;
        }

        LogSucceeded(Logger, store.Name, attempt.Due);
        await EndAsync(JobOutcome.Succeeded, null, isFinal: true).ConfigureAwait(false);

        Task GiveUpAsync(Exception? cause, string error)
        {
            LogGivesUp(Logger, cause, store.Name, attempt.Due, attempt.Number, error);
            return EndAsync(JobOutcome.Failed, error, isFinal: true);
        }

        async Task EndAsync(JobOutcome outcome, string? error, bool isFinal)
        {
            JobAttempt ended = attempt with { Outcome = outcome, Error = error, Ended = store.Time.GetUtcNow() };
            try
            {
                await PersistAsync(() => store.EndAsync(delivery, ended, isFinal)).ConfigureAwait(false);
            }
            catch (DeliveryLostException)
            {
                // An earlier try has committed, or another node runs the occurrence now.
            }
        }
    }

    // Encoding replaces half of a surrogate pair, which a strict codec would refuse.
    private static string Describe(Exception failure)
    {
        string text = $"{failure.GetType().Name}: {failure.Message}";
        int length = Math.Min(text.Length, QueueLimits.MaxErrorChars);
        return Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text, 0, length));
    }

    [LoggerMessage(LogLevel.Information, "The job \"{Job}\" begins attempt {Attempt} of its run of {Due:u}.")]
    private static partial void LogBegins(ILogger logger, string job, int attempt, DateTimeOffset due);

    [LoggerMessage(LogLevel.Information, "The job \"{Job}\" has completed its run of {Due:u}.")]
    private static partial void LogSucceeded(ILogger logger, string job, DateTimeOffset due);

    [LoggerMessage(
        LogLevel.Warning, "The job \"{Job}\" was cancelled in its run of {Due:u}: the host stops, or lost the claim.")]
    private static partial void LogCancelled(ILogger logger, string job, DateTimeOffset due);

    [LoggerMessage(
        LogLevel.Error,
        "The job \"{Job}\" gives up its run of {Due:u} after {Attempts} attempts, and waits for the next: {Error}")]
    private static partial void LogGivesUp(
        ILogger logger, Exception? cause, string job, DateTimeOffset due, int attempts, string error);
}
