namespace HarmonyDB.Collections;

/// <summary>Shows and steers the jobs of a database, from any process. In a host it is a service.</summary>
/// <remarks>
/// Thread-safe. A call in the body of a transaction takes part in it. See <see cref="HarmonyCollections"/> for
/// durability and errors.
/// </remarks>
/// <param name="collections">The collections of the database that stores the jobs.</param>
public sealed class HarmonyJobs(HarmonyCollections collections)
{
    private const int MaxNameChars = 100;
    private const int MaxPollMilliseconds = 250;

    private readonly HarmonyCollections _collections =
        collections ?? throw new ArgumentNullException(nameof(collections));

    private DateTimeOffset Now => _collections.Runner.Time.GetUtcNow();

    /// <summary>Reads all jobs, by name.</summary>
    public Task<IReadOnlyList<HarmonyJobStatus>> ListAsync(CancellationToken cancellationToken = default) =>
        _collections.TransactAsync<IReadOnlyList<HarmonyJobStatus>>(
            async scope =>
            {
                List<HarmonyJobStatus> all = [];
                await foreach ((string name, _) in scope.Open(JobKeys.Jobs).ScanAsync(default, cancellationToken)
                    .ConfigureAwait(false))
                {
                    JobSnapshot stored = await KeysOf(name).ReadAsync(scope, cancellationToken).ConfigureAwait(false);
                    all.Add(new HarmonyJobStatus(name, stored, Now));
                }

                return all;
            },
            cancellationToken);

    /// <summary>Reads a job; null if no node has registered it.</summary>
    public async Task<HarmonyJobStatus?> GetAsync(string name, CancellationToken cancellationToken = default) =>
        await ReadAsync(KeysOf(name), cancellationToken).ConfigureAwait(false) is { Job: not null } stored
            ? new HarmonyJobStatus(name, stored, Now)
            : null;

    /// <summary>Reads the last 20 attempts that have ended, newest first.</summary>
    /// <exception cref="KeyNotFoundException">No node has registered the job.</exception>
    public Task<IReadOnlyList<RecordedRun>> HistoryAsync(string name, CancellationToken cancellationToken = default) =>
        _collections.TransactAsync(
            async scope =>
            {
                await FindAsync(scope, name, cancellationToken).ConfigureAwait(false);
                return await KeysOf(name).HistoryAsync(scope, cancellationToken).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Requests a run, even of a paused job, and returns without waiting for it.</summary>
    /// <remarks>
    /// A run in progress ends first. An occurrence that is due or waits for a retry serves as the run. Requests that
    /// wait together cause one run.
    /// </remarks>
    /// <exception cref="KeyNotFoundException">No node has registered the job.</exception>
    public Task RunNowAsync(string name, CancellationToken cancellationToken = default) =>
        SwitchOnAsync(name, KeysOf(name).Requested, cancellationToken);

    /// <summary>Holds back runs and retries until it is resumed. An attempt in progress continues.</summary>
    /// <exception cref="KeyNotFoundException">No node has registered the job.</exception>
    public Task PauseAsync(string name, CancellationToken cancellationToken = default) =>
        SwitchOnAsync(name, KeysOf(name).Paused, cancellationToken);

    /// <summary>Ends a pause, if there is one. The occurrences that it has held back run once in all.</summary>
    /// <exception cref="KeyNotFoundException">No node has registered the job.</exception>
    public Task ResumeAsync(string name, CancellationToken cancellationToken = default) => _collections.TransactAsync(
        async scope =>
        {
            JobKeys keys = KeysOf(name);
            JobSnapshot stored = await FindAsync(scope, name, cancellationToken).ConfigureAwait(false);
            await JobKeys.SwitchAsync(scope, keys.Paused, isOn: false).ConfigureAwait(false);
            if (stored is { PausedAt: > 0, IsParked: true })
            {
                // A node of any release replaces a missing item.
                await scope.Open(keys.Queue).CancelAsync(name, cancellationToken).ConfigureAwait(false);
            }
        },
        cancellationToken);

    /// <summary>Waits until a job is registered, and all that is due or requested has run and is recorded.</summary>
    /// <remarks>
    /// It goes by <see cref="CollectionOptions.TimeProvider"/>, so a test calls it after each step of a fake clock. It
    /// does not wait for a retry that is due later. It has no time limit.
    /// </remarks>
    /// <exception cref="InvalidOperationException">It is called in a transaction.</exception>
    public async Task<HarmonyJobStatus> WaitAsync(string name, CancellationToken cancellationToken = default)
    {
        JobKeys keys = KeysOf(name);
        if (UserTransaction.ScopeOf(_collections.Runner) is not null)
        {
            throw new InvalidOperationException("A transaction sees no later run. Wait for the job after it.");
        }

        for (int pause = 2; ; pause = Math.Min(MaxPollMilliseconds, pause + (pause / 2)))
        {
            DateTimeOffset now = Now;
            JobSnapshot stored = await ReadAsync(keys, cancellationToken).ConfigureAwait(false);
            if (stored is { Job: not null, IsHeld: false, IsRunning: false, RequestedAt: 0 } && stored.Item?.Due > now)
            {
                return new HarmonyJobStatus(name, stored, now);
            }

            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
        }
    }

    internal static void ThrowIfInvalid(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length > MaxNameChars || !CollectionDefinition.IsValidName(name))
        {
            throw new ArgumentException(
                $"\"{name}\" is not a valid name. Use 1 to {MaxNameChars} ASCII letters, digits, '.', '-' and '_'.",
                nameof(name));
        }
    }

    private static JobKeys KeysOf(string name)
    {
        ThrowIfInvalid(name);
        return new JobKeys(name);
    }

    private static async Task<JobSnapshot> FindAsync(ICollectionScope scope, string name, CancellationToken token) =>
        await KeysOf(name).ReadAsync(scope, token).ConfigureAwait(false) is { Job: not null } stored
            ? stored
            : throw new KeyNotFoundException(
                $"There is no job \"{name}\". Check its name, or wait until a node that declares it has started.");

    private Task<JobSnapshot> ReadAsync(JobKeys keys, CancellationToken token) =>
        _collections.TransactAsync(scope => keys.ReadAsync(scope, token), token);

    private Task SwitchOnAsync(string name, byte[] key, CancellationToken token) => _collections.TransactAsync(
        async scope =>
        {
            await FindAsync(scope, name, token).ConfigureAwait(false);
            await JobKeys.SwitchAsync(scope, key, isOn: true).ConfigureAwait(false);
        },
        token);
}
