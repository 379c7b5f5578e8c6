using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>
/// The transactions of a job. Its state is in a dictionary, and the one item of its queue is its timer and its lock.
/// Each is safe to repeat after an unknown outcome.
/// </summary>
internal sealed class JobStore(HarmonyCollections collections, string name, JobSchedule own, HarmonyJobOptions options)
{
    public static readonly DictionaryDefinition<string, StoredJob> Jobs = new("harmony.jobs");

    private static readonly TimeSpan KeepUndeclaredFor = TimeSpan.FromDays(40);

    // The job counts the attempts itself, and a dead letter would end it.
    private readonly QueueDefinition<DateTimeOffset> _queue = new(QueueName(name))
    {
        MaxAttempts = int.MaxValue,
        RetryDelay = options.RetryDelay,
        MaxRetryDelay = options.MaxRetryDelay,
    };

    public string Name => name;

    public JobSchedule Own => own;

    public HarmonyQueue<DateTimeOffset> Queue => field ??= collections.Open(_queue);

    public TimeProvider Time => Queue.Store.Runner.Time;

    /// <summary>Stores this node's declaration, and whatever is missing of the job.</summary>
    public Task<StoredJob> DeclareAsync(JobDeclarer declarer, CancellationToken token) => collections.TransactAsync(
        async scope =>
        {
            (_, StoredJob? old) = await scope.Open(Jobs).TryGetAsync(name, token).ConfigureAwait(false);
            QueueItem<DateTimeOffset>? item = await scope.Open(_queue).PeekAsync(name, token).ConfigureAwait(false);
            bool isClaimed = item is { Attempts: > 0 };
            StoredJob job = declarer.Declare(old, isClaimed, Time.GetUtcNow());
            if (job != old)
            {
                await scope.Open(Jobs).SetAsync(name, job, null, token).ConfigureAwait(false);
            }

            if (item?.Item != job.Next.Due)
            {
                await scope.Open(_queue).EnqueueAsync(job.Next.Due, job.Next.Due, name, token).ConfigureAwait(false);
            }

            return job;
        },
        token);

    /// <summary>Records the start of an attempt. If the attempts are used up, it returns the last one.</summary>
    /// <exception cref="DeliveryLostException">The claim is lost.</exception>
    public Task<JobAttempt> BeginAsync(Delivery<DateTimeOffset> delivery) => collections.TransactAsync(async scope =>
    {
        StoredJob job = await ReadClaimedAsync(scope, delivery).ConfigureAwait(false);
        JobAttempt? before = job.Begun();
        int used = before is { Outcome: JobOutcome.Cancelled } ? before.Number - 1 : before?.Number ?? 0;
        if (before is not null && (before.Claim == delivery.Claim.Token || used >= options.MaxAttempts))
        {
            return before;
        }

        JobAttempt attempt =
            new(job.Next.Due, used + 1, delivery.Claim.Token, Environment.MachineName, Time.GetUtcNow());
        await scope.Open(Jobs).SetAsync(name, job with { Last = attempt }).ConfigureAwait(false);
        return attempt;
    });

    /// <summary>Records an outcome. A final one replaces the occurrence with the next.</summary>
    /// <exception cref="DeliveryLostException">The claim is lost.</exception>
    public Task<StoredJob> EndAsync(Delivery<DateTimeOffset> delivery, JobAttempt attempt, bool isFinal) =>
        collections.TransactAsync(async scope =>
        {
            StoredJob job = await ReadClaimedAsync(scope, delivery).ConfigureAwait(false) with { Last = attempt };
            if (isFinal)
            {
                job = job with { Next = NextOf(job, attempt.Ended > attempt.Due ? attempt.Ended.Value : attempt.Due) };
                await scope.Open(_queue).AckAsync(delivery).ConfigureAwait(false);
                await scope.Open(_queue).EnqueueAsync(job.Next.Due, job.Next.Due, name).ConfigureAwait(false);
            }

            await scope.Open(Jobs).SetAsync(name, job).ConfigureAwait(false);
            return job;
        });

    /// <summary>Deletes the jobs that no node has declared for a long time.</summary>
    public async Task SweepAsync(CancellationToken token)
    {
        HarmonyDictionary<string, StoredJob> jobs = collections.Open(Jobs, ReadConsistency.Linearizable);
        await foreach ((string other, StoredJob job) in jobs.ScanAsync(default, token).ConfigureAwait(false))
        {
            if (job.Declarations.All(each => Time.GetUtcNow() - each.Seen > KeepUndeclaredFor))
            {
                // The state goes last, so that the next sweep completes an interrupted one.
                await collections.DropAsync(new QueueDefinition<DateTimeOffset>(QueueName(other)), token)
                    .ConfigureAwait(false);
                await jobs.RemoveAsync(other, token).ConfigureAwait(false);
            }
        }
    }

    private static string QueueName(string job) => $"{Jobs.Name}.{job}";

    private Occurrence NextOf(StoredJob job, DateTimeOffset after)
    {
        try
        {
            return job.InForce().After(after);
        }
        catch (Exception e) when (e is TimeZoneNotFoundException or FormatException)
        {
            // A node that declares the schedule in force corrects this in its next round.
            return own.After(after);
        }
    }

    private async Task<StoredJob> ReadClaimedAsync(ICollectionScope scope, Delivery<DateTimeOffset> delivery)
    {
        await scope.Open(_queue).ThrowIfLostAsync(delivery).ConfigureAwait(false);
        return await scope.Open(Jobs).TryGetAsync(name).ConfigureAwait(false) is (true, var job)
            ? job
            : throw new InvalidOperationException($"The job \"{name}\" was deleted. It registers again by itself.");
    }
}
