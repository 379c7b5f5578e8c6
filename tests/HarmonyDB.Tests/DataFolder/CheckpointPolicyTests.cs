using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>The steps that the policy takes for each event, in their order.</summary>
public sealed class CheckpointPolicyTests
{
    private const long MiB = 1 << 20;

    private static readonly SwapStoreEffect Snapshot = new(new LogIndex(100), new Term(1));

    private static readonly StoreSettings Settings = new()
    {
        PageSizeBytes = 4096,
        CheckpointInterval = TimeSpan.FromSeconds(5),
        CheckpointBytes = 64 * MiB,
        UnwrittenBytesMaximum = 64 * MiB,
        ReadersMaximum = 1,
    };

    private readonly Host _host = new();
    private CheckpointPolicy _policy;

    public CheckpointPolicyTests() => _policy = new CheckpointPolicy(Settings, _host);

    [Theory]
    [InlineData(5000, true, 5000)]
    [InlineData(5000, false, 500)]
    [InlineData(100, false, 100)]
    public void Start_ReserveIsShort_TicksAtLeastTwiceASecond(int intervalMs, bool isReserveHeld, int expectedMs)
    {
        _policy = new(Settings with { CheckpointInterval = TimeSpan.FromMilliseconds(intervalMs) }, _host);
        _host.Shares = isReserveHeld ? 2 : 1;
        Assert.Equal($"tick in {expectedMs}", Steps(_policy.Start));
    }

    [Fact]
    public void Tick_AllIsDurable_MakesNoCheckpoint() =>
        Assert.Equal("tick in 5000, delete files", Steps(_policy.Tick));

    [Fact]
    public void Tick_EntriesWereApplied_RunsOneCheckpointAtATime()
    {
        Assert.Equal("apply", Apply(bytes: 1));
        Assert.Equal("tick in 5000, delete files, tick in 5000, checkpoint", Steps(_policy.Tick));
        Assert.Equal(CheckpointState.Running, _policy.Checkpoint);
        Assert.Equal("tick in 5000, delete files", Steps(_policy.Tick));
        Assert.Equal("apply", Apply(64 * MiB));

        Assert.Equal("report checkpoint", FinishCheckpoint());
        Assert.Equal(CheckpointState.Idle, _policy.Checkpoint);
    }

    [Theory]
    [InlineData(100_000, 0, true, 64)]
    [InlineData(320, 0, true, 10)]
    [InlineData(320, 640, true, 10)]
    [InlineData(100_000, 160, true, 5)]
    [InlineData(16, 0, true, 1)]
    [InlineData(100_000, 0, false, 1)]
    public void Apply_ReachesTheBytesThatTheSpaceAllows_StartsACheckpointAndCountsAnew(
        long volumeMiB, long quotaMiB, bool isReserveHeld, long expectedMiB)
    {
        _policy = new(Settings with { QuotaBytes = quotaMiB * MiB }, _host);
        _host.VolumeBytes = volumeMiB * MiB;
        _host.Shares = isReserveHeld ? 2 : 1;

        Assert.Equal("apply", Apply((expectedMiB * MiB) - 1));
        Assert.EndsWith(", checkpoint", Apply(bytes: 1));
        FinishCheckpoint();
        Assert.Equal("apply", Apply((expectedMiB * MiB) - 1));
    }

    [Fact]
    public void Apply_StoreHasMigrated_StartsACheckpointAtOnce()
    {
        _host.NextAttempt = new(ApplyOutcome.Applied, Bytes: 1, HasMigrated: true);
        Assert.Equal("apply, tick in 5000, checkpoint", Steps(_policy.Apply));
    }

    [Fact]
    public void Apply_PageIsDamaged_RetriesLaterAndKeepsTheReserve()
    {
        _host.NextAttempt = new(ApplyOutcome.PageDamaged);
        Assert.Equal("apply, retry in 500", Steps(_policy.Apply));
        Assert.Equal(SpaceState.Available, _policy.Space);
    }

    [Fact]
    public void Apply_DiskIsFull_ReleasesOneShareForEachAttemptAndReportsItOnce()
    {
        _host.NextAttempt = new(ApplyOutcome.DiskFull);
        Assert.Equal("apply, release share, retry soon, report full, report checkpoint", Steps(_policy.Apply));
        Assert.Equal("apply, release share, retry soon, report checkpoint", Steps(_policy.Retry));
        Assert.Equal("apply, retry in 500, report checkpoint", Steps(_policy.Retry));
        Assert.Equal(SpaceState.ApplyStalled, _policy.Space);
    }

    [Fact]
    public void Retry_StalledEntriesFit_ReportsSpaceOnlyAfterTheirCheckpoint()
    {
        StallApplying();
        _host.NextAttempt = new(ApplyOutcome.Applied, Bytes: 1);
        Assert.Equal("apply, tick in 500, checkpoint", Steps(_policy.Retry));
        Assert.Equal(SpaceState.Full, _policy.Space);

        Assert.Equal("report space, report checkpoint", FinishCheckpoint());
        Assert.Equal(SpaceState.Available, _policy.Space);
    }

    [Fact]
    public void Retry_NothingIsLeftToWrite_ReportsSpace()
    {
        StallApplying();
        _host.NextAttempt = new(ApplyOutcome.NothingToApply);
        Assert.Equal("apply, report space", Steps(_policy.Retry));
    }

    [Fact]
    public void CheckpointSucceeded_EntriesStillDoNotFit_ReportsNoSpace()
    {
        Apply(64 * MiB);
        StallApplying();
        Assert.Equal("report checkpoint", FinishCheckpoint());
        Assert.Equal(SpaceState.ApplyStalled, _policy.Space);
    }

    [Fact]
    public void CheckpointFoundDiskFull_ReleasesAShareAndRepeatsTheCheckpoint()
    {
        Apply(64 * MiB);
        Assert.Equal("release share, retry soon, report full", Steps(_policy.CheckpointFoundDiskFull));
        Assert.Equal(SpaceState.Full, _policy.Space);
        Assert.Equal("apply, tick in 500, checkpoint", Steps(_policy.Retry));
    }

    [Fact]
    public void Tick_IdleWithAShortReserve_ReleasesTheOlderCheckpointOnce()
    {
        Apply(64 * MiB);
        FinishCheckpoint();
        Assert.Equal("tick in 5000, delete files", Steps(_policy.Tick));

        _host.Shares = 1;
        _host.CanOverwrite = false;
        Assert.Equal("tick in 500, delete files, release older", Steps(_policy.Tick));
        _host.CanOverwrite = true;
        Assert.Equal("tick in 500, delete files, release older, report checkpoint", Steps(_policy.Tick));
        Assert.Equal("tick in 500, delete files", Steps(_policy.Tick));
    }

    [Fact]
    public void Tick_BusyWithAShortReserve_KeepsTheOlderCheckpoint()
    {
        Apply(64 * MiB);
        FinishCheckpoint();
        Apply(bytes: 1);
        _host.Shares = 1;
        Assert.Equal("tick in 500, delete files, tick in 500, checkpoint", Steps(_policy.Tick));

        // The checkpoint is durable, but has not been reported yet.
        _host.DurableIndex = _host.AppliedIndex;
        Assert.Equal("tick in 500, delete files", Steps(_policy.Tick));
    }

    [Fact]
    public void Swap_NoCheckpointRuns_SwapsAtOnce() =>
        Assert.Equal("swap, finish swap", Steps(() => _policy.Swap(Snapshot)));

    [Fact]
    public void Swap_CheckpointRuns_WaitsUntilItSucceeds()
    {
        Apply(64 * MiB);
        Assert.Equal("", Steps(() => _policy.Swap(Snapshot)));
        Assert.Equal("report checkpoint, swap, finish swap", FinishCheckpoint());
    }

    [Fact]
    public void Swap_CheckpointRuns_WaitsUntilItFails()
    {
        Apply(64 * MiB);
        _policy.Swap(Snapshot);
        Assert.Equal(
            "release share, retry soon, report full, swap, report space, finish swap",
            Steps(_policy.CheckpointFoundDiskFull));
    }

    [Fact]
    public void Swap_DiskIsFull_ReportsSpaceOnlyAfterTheSwap()
    {
        _host.CanOverwrite = false;
        Assert.Equal("swap, release share, retry soon, report full", Steps(() => _policy.Swap(Snapshot)));
        Assert.Equal("swap, release share, retry soon, apply", Steps(_policy.Retry));

        _host.CanOverwrite = true;
        Assert.Equal("swap, report space, finish swap, apply", Steps(_policy.Retry));
        Assert.Equal("apply", Steps(_policy.Retry));
    }

    private string Steps(Action policyEvent)
    {
        _host.Steps.Clear();
        policyEvent();
        return string.Join(", ", _host.Steps);
    }

    private string Apply(long bytes)
    {
        _host.NextAttempt = new(ApplyOutcome.Applied, bytes);
        return Steps(_policy.Apply);
    }

    private void StallApplying()
    {
        _host.NextAttempt = new(ApplyOutcome.DiskFull);
        _policy.Apply();
    }

    private string FinishCheckpoint()
    {
        _host.OlderDurableIndex = _host.DurableIndex;
        _host.DurableIndex = _host.AppliedIndex;
        return Steps(_policy.CheckpointSucceeded);
    }

    private sealed class Host : ICheckpointHost
    {
        public List<string> Steps { get; } = [];

        // A failure repeats until the test changes it. Entries are applied once.
        public ApplyAttempt NextAttempt { get; set; } = new(ApplyOutcome.NothingToApply);

        public int Shares { get; set; } = SpaceReserve.Shares;

        public bool CanOverwrite { get; set; } = true;

        public ulong AppliedIndex { get; private set; }

        public ulong DurableIndex { get; set; }

        public ulong OlderDurableIndex { get; set; }

        public bool IsReserveHeld => Shares == SpaceReserve.Shares;

        public long VolumeBytes { get; set; } = 100_000 * MiB;

        public ApplyAttempt ApplyWaiting()
        {
            Steps.Add("apply");
            ApplyAttempt attempt = NextAttempt;
            if (attempt.Outcome == ApplyOutcome.Applied)
            {
                AppliedIndex++;
                NextAttempt = new(ApplyOutcome.NothingToApply);
            }

            return attempt;
        }

        public void StartCheckpoint() => Steps.Add("checkpoint");

        public bool TryReleaseOlderCheckpoint()
        {
            Steps.Add("release older");
            if (CanOverwrite)
            {
                OlderDurableIndex = DurableIndex;
            }

            return CanOverwrite;
        }

        public bool TrySwapStore(SwapStoreEffect swap)
        {
            Steps.Add("swap");
            if (CanOverwrite)
            {
                AppliedIndex = DurableIndex = OlderDurableIndex = swap.Index.Value;
            }

            return CanOverwrite;
        }

        public void FinishSwap() => Steps.Add("finish swap");

        public bool TryReleaseReserve()
        {
            if (Shares == 0)
            {
                return false;
            }

            Steps.Add("release share");
            Shares--;
            return true;
        }

        public void DeleteObsoleteFiles() => Steps.Add("delete files");

        public void TickAfter(TimeSpan delay) => Steps.Add($"tick in {delay.TotalMilliseconds}");

        public void RetryAfter(TimeSpan delay) => Steps.Add($"retry in {delay.TotalMilliseconds}");

        public void RetrySoon() => Steps.Add("retry soon");

        public void ReportCheckpoint() => Steps.Add("report checkpoint");

        public void ReportDiskFull(bool isFull) => Steps.Add(isFull ? "report full" : "report space");
    }
}
