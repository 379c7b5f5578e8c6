using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The claims that this process holds in a database, so that its stop can release them. Thread-safe.</summary>
internal sealed class HeldClaims
{
    // Claims beyond this are left to run out.
    private const int MaxClaims = 8192;

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(4);
    private static readonly ConditionalWeakTable<IHarmonyDb, HeldClaims> All = [];

    private readonly Dictionary<long, (QueueStore Store, Claim Claim)> _claims = [];
    private readonly List<Task> _claimers = [];
    private readonly CancellationTokenSource _stopping = new();
    private uint _added;

    /// <summary>Cancelled when the database is about to stop.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>A random number that distinguishes this process from others with the same node name.</summary>
    public int Number { get; } = Random.Shared.Next();

    public Isolation Isolation { get; } = new();

    public static HeldClaims Of(IHarmonyDb database) => All.GetOrAdd(database, static _ => new HeldClaims());

    /// <summary>Adds a claimer's loop, which ends after its last consumer has left.</summary>
    public void AddClaimer(Task loop)
    {
        lock (_claims)
        {
            _claimers.RemoveAll(claimer => claimer.IsCompleted);
            _claimers.Add(loop);
        }
    }

    public void Add(QueueStore store, Claim claim)
    {
        lock (_claims)
        {
            if (++_added % 1024 == 0)
            {
                foreach (var expired in _claims.Where(held => held.Value.Claim.Until < held.Value.Store.Now))
                {
                    _claims.Remove(expired.Key);
                }
            }

            if (_claims.Count < MaxClaims || _claims.ContainsKey(claim.Token))
            {
                // A release reads the item again.
                _claims[claim.Token] = (store, claim with { Record = claim.Record with { Payload = default } });
            }
        }
    }

    public void Remove(Claim claim)
    {
        lock (_claims)
        {
            _claims.Remove(claim.Token);
        }
    }

    /// <summary>Ends all consumers, lets them finish their current items, and releases what is still claimed.</summary>
    public Task StopAsync() => StopAsync(Scheduler.Default);

    public async Task StopAsync(Scheduler scheduler)
    {
        await scheduler.CancelAsync(_stopping).ConfigureAwait(false);
        Task step;
        lock (_claims)
        {
            step = Task.WhenAll(_claimers);
        }

        await step.WaitAsync(DrainTimeout, scheduler.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ILookup<QueueStore, Claim> left;
        lock (_claims)
        {
            left = _claims.Values.Where(held => held.Claim.IsReleasedAtStop && held.Claim.Until >= held.Store.Now)
                .ToLookup(held => held.Store, held => held.Claim);
        }

        step = Task.WhenAll(left.Select(claims => claims.Key.ReleaseAsync([.. claims])));
        await step.WaitAsync(ReleaseTimeout, scheduler.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
