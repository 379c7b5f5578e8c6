using HarmonyDB.Configuration;
using HarmonyDB.Housekeeping;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Actors;

/// <summary>What a <see cref="HousekeepingActor"/> needs.</summary>
/// <param name="Compaction">Which history is compacted.</param>
/// <param name="SessionsExpireAfter">How long an unused session lives.</param>
/// <param name="HashCheck">How often states are compared and scanned.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="BeginRead">Opens a snapshot of the store.</param>
/// <param name="Members">This node's member id, 0 before it has one, and those of all that vote.</param>
internal sealed record HousekeepingSettings(
    CompactionSettings Compaction,
    TimeSpan SessionsExpireAfter,
    HashCheckSettings HashCheck,
    Func<TimeSpan> Clock,
    Func<ReadTransaction> BeginRead,
    Func<(ulong Self, IReadOnlyCollection<ulong> Voters)> Members)
{
    /// <inheritdoc cref="Messages.ClusterConfiguration.CompactsByDefault"/>
    public Func<bool> CompactsByDefault { get; init; } = () => true;

    /// <summary>The health of this node.</summary>
    public Func<MemberHealth> Health { get; init; } = () => new MemberHealth(false, false, []);

    /// <summary>Measures the store.</summary>
    public Func<StoreSpace> Space { get; init; } = () => new StoreSpace(0, 0, long.MaxValue);

    /// <summary>The quota of the store's file in bytes; 0 for none.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>Shrinks the store's file, and logs a failure.</summary>
    public Func<Task> ShrinkStore { get; init; } = () => Task.CompletedTask;

    /// <summary>Takes a corrupt page that a read has met.</summary>
    public Action<StoreDamagedException> ReportDamage { get; init; } = _ => { };

    /// <summary>Whether the store is known to be damaged.</summary>
    public Func<bool> IsStoreDamaged { get; init; } = () => false;

    /// <summary>Continues the scrub, and throws if that or the OS has found a fault of the disk.</summary>
    public Action CheckDisk { get; init; } = () => { };

    /// <summary>Keeps callers from reading a state that was found corrupt.</summary>
    public Action StopServing { get; init; } = () => { };

    /// <summary>Cancelled when the node is to stop: ends the scan of the store.</summary>
    public CancellationToken Stopping { get; init; }

    /// <summary>How long an upload to a stream may be without a new chunk.</summary>
    public TimeSpan UploadTimeout { get; init; } = TimeSpan.FromSeconds(30);
}
