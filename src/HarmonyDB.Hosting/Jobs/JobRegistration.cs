using HarmonyDB.Client;
using HarmonyDB.Collections;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>Declares a job in rounds while its host runs, which also brings it back after a restore.</summary>
internal sealed partial class JobRegistration(JobStore store, ILogger log)
{
    // An hour without an outage, in which the nodes of other jobs have had time to start.
    private const int RoundsPerSweep = 720;
    private const int FailuresPerWarning = 100;

    private readonly JobDeclarer _declarer = new(store.Own, store.Time.GetUtcNow());
    private JobSchedule? _inForce;
    private long _roundsInARow;

    /// <summary>Tries until one round has succeeded, or the host stops.</summary>
    public async Task RegisterAsync(CancellationToken stop)
    {
        for (int failures = 0; !HasEnded(stop); failures++)
        {
            try
            {
                await RoundAsync(stop).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                _declarer.RoundFailed();
                _roundsInARow = 0;
                if (failures % FailuresPerWarning == 0 && !HasEnded(stop))
                {
                    LogCannotRegister(log, store.Name, e.Message);
                }

                await Task.Delay(Backoff.After(failures + 1), stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    public async Task KeepAsync(CancellationToken stop)
    {
        Task following = FollowSwitchesAsync(stop);
        while (!HasEnded(stop))
        {
            await Task.Delay(JobDeclarer.RoundInterval, store.Time, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await RegisterAsync(stop).ConfigureAwait(false);
        }

        await following.ConfigureAwait(false);
    }

    [LoggerMessage(LogLevel.Warning, "Cannot register the job \"{Job}\" now, and will keep trying: {Reason}")]
    private static partial void LogCannotRegister(ILogger logger, string job, string reason);

    [LoggerMessage(LogLevel.Information, "The job \"{Job}\" follows {Schedule}. Its next run is due at {Due:u}.")]
    private static partial void LogFollows(ILogger logger, string job, JobSchedule schedule, DateTimeOffset due);

    private bool HasEnded(CancellationToken stop) =>
        stop.IsCancellationRequested || store.Queue.Store.Held.Stopping.IsCancellationRequested;

    // The rounds would apply them too, but later, and never while a test's clock stands still.
    private async Task FollowSwitchesAsync(CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, store.Queue.Store.Held.Stopping);
        for (int failures = 1; !ended.IsCancellationRequested; failures++)
        {
            await store.FollowSwitchesAsync(ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(Backoff.After(failures), ended.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RoundAsync(CancellationToken stop)
    {
        StoredJob job = await store.DeclareAsync(_declarer, stop).ConfigureAwait(false);
        _declarer.RoundSucceeded(job);
        if (job.InForce() != _inForce)
        {
            _inForce = job.InForce();
            if (_inForce != JobSchedule.None)
            {
                LogFollows(log, store.Name, _inForce, job.Next.Due);
            }
        }

        if (++_roundsInARow % RoundsPerSweep == 0)
        {
            await store.SweepAsync(stop).ConfigureAwait(false);
        }
    }
}
