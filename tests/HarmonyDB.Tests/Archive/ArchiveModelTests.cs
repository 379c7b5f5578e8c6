using HarmonyDB.Archive;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;
using Xunit.Abstractions;
using static HarmonyDB.Tests.Archive.ArchiveScenario;

namespace HarmonyDB.Tests.Archive;

/// <summary>
/// Drives three members through a seeded order of faults, and compares restores with a model. The seed fixes the events
/// and the targets, but not the timing. HARMONY_ARCHIVE_SEEDS sets the number of seeds.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class ArchiveModelTests(ITestOutputHelper output) : IDisposable
{
    private readonly ArchiveScenario _scenario = new();
    private readonly ArchiveModel _model = new();
    private readonly List<MemoryBucket> _copies = [];
    private Action? _releaseParts;
    private Random _random = new(0);

    public static TheoryData<int> Seeds => new(Enumerable.Range(
        1, int.TryParse(Environment.GetEnvironmentVariable("HARMONY_ARCHIVE_SEEDS"), out int count) ? count : 1));

    private MemoryBucket Bucket => _scenario.Bucket;

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Restore_AfterAnyFaults_EqualsTheModelOrIsRefused_AndTheNewestStateIsNeverRefused(int seed)
    {
        _random = new Random(seed);
        await using TestCluster cluster = await _scenario.StartAsync(new());
        _model.Begin((await cluster["n1"].Database.StatusAsync()).Header.ClusterId, 0, 0);
        Func<TestCluster, Task>[] kinds = [FailStoreAsync, StepClockAsync, FailOverAsync, TakeOverAsync, PruneAsync];
        Func<TestCluster, Task>[] events = [.. kinds, .. kinds];
        _random.Shuffle(events);
        foreach (Func<TestCluster, Task> happen in events)
        {
            output.WriteLine($"{ArchiveRange.Format(TimeProvider.System.GetUtcNow())} {happen.Method.Name}");
            await happen(cluster);
            await WriteAndUploadAsync(cluster);
            await _model.WriteAsync(cluster["n2"]);
            await CheckNewestAsync(cluster);
        }

        int restored = 0;
        for (int i = 0; i < 150; i++)
        {
            restored += await TryRandomTargetAsync(_copies[_random.Next(_copies.Count)]) ? 1 : 0;
        }

        output.WriteLine($"{restored} of 150 targets were restored.");
        Assert.InRange(restored, 15, 149);
    }

    public void Dispose() => _scenario.Dispose();

    private async Task FailStoreAsync(TestCluster cluster)
    {
        Bucket.Denies = _ => true;
        await _model.WriteAsync(cluster["n1"]);
        await (_random.Next(2) == 0 ? FailOverAsync(cluster) : DegradedAsync(cluster["n1"], "403"));
        await _model.WriteAsync(cluster["n3"]);
        (int requests, int period) = (0, _random.Next(4, 7));
        (Bucket.Denies, Bucket.LosesResponse) = (_ => false, () => Interlocked.Increment(ref requests) % period == 0);
        await WriteAndUploadAsync(cluster);
        Bucket.LosesResponse = () => false;
    }

    // Half of the clocks stay wrong until their node restarts.
    private async Task StepClockAsync(TestCluster cluster)
    {
        TestNode leader = await cluster.LeaderAsync();
        SetClock(leader, TimeSpan.FromSeconds(_random.GetItems([-86_400, -300, -10, 10, 7200], 1)[0]));
        await WriteAndUploadAsync(cluster);
        await WriteAndUploadAsync(cluster);
        if (_random.Next(2) == 0)
        {
            SetClock(leader, TimeSpan.Zero);
        }
    }

    private async Task FailOverAsync(TestCluster cluster)
    {
        string leader = (await cluster.LeaderAsync()).Name;
        await cluster.CrashAsync(leader);
        await cluster.StartNodeAsync(leader);
    }

    // The new cluster gets no base before the next pruning.
    private async Task TakeOverAsync(TestCluster cluster)
    {
        IReadOnlyList<MemberSettings> members = ((HarmonyDb)cluster["n1"].Database).Settings.All.Members;
        await WipeAsync(cluster);
        _releaseParts = Bucket.HoldParts();
        ArchiveTimeline current = (await _scenario.Archive.StatusAsync()).Timelines.Single(t => t.State == "current");
        ArchiveRange range = current.Ranges[^1];
        ArchiveRestoreResult result = await _scenario.Archive.RestoreAsync(cluster.DataDirectoryOf("n1"), new()
        {
            TakeOver = true,
            Timeline = current.Number,
            Index = range.FirstIndex + (ulong)(_random.NextDouble() * (range.LastIndex - range.FirstIndex + 1)),
            Name = "n1",
            RaftAddress = members[0].RaftAddress,
            OtherMembers = [.. members.Skip(1).Select(member => member.RaftAddress)],
        });
        Assert.Contains(result.Member.Content.Keys, _model.At(current.ClusterId, result.Index));
        _model.Begin(result.Member.ClusterId, result.Member.Content.Keys, result.Index);
        foreach (MemberSettings member in members)
        {
            await cluster.StartNodeAsync(member.Name);
        }

        await Poll.UntilAsync("all members vote", () => cluster.Members.All(
            node => ((HarmonyDb)node.Database).View.Configuration?.Members.Count(m => !m.IsLearner) == 3));
    }

    private async Task PruneAsync(TestCluster cluster)
    {
        await _scenario.PruneAllAsync();
        await CheckNewestAsync(cluster);
        _releaseParts?.Invoke();
    }

    private async Task WriteAndUploadAsync(TestCluster cluster)
    {
        await _model.WriteAsync(cluster[$"n{_random.Next(1, 4)}"]);
        await Poll.UntilAsync("the write is uploaded", () => cluster.Members.Any(
            node => ArchiveOf(node).Restorable?.LastIndex >= _model.States[^1].Index.Min));
    }

    private async Task CheckNewestAsync(TestCluster cluster)
    {
        ulong uploaded = cluster.Members.Max(node => ArchiveOf(node).Restorable?.LastIndex ?? 0);
        _copies.Add(Bucket.Copy());

        ArchiveRestoreResult newest = await _scenario.Open(_copies[^1]).VerifyAsync(_scenario.NewDirectory());

        Assert.True(newest.Index >= uploaded, $"The restore ends at {newest.Index}, and the uploads at {uploaded}.");
        Assert.Contains(newest.Member.Content.Keys, _model.At(_model.States[^1].ClusterId, newest.Index));
    }

    private async Task<bool> TryRandomTargetAsync(MemoryBucket bucket)
    {
        HarmonyArchive archive = _scenario.Open(bucket);
        ArchiveStatus status = await archive.StatusAsync();
        int known = _model.States.Count(state => state.Time.Min <= status.UploadedAt);
        ArchiveModel.State near = _model.States[_random.Next(Math.Max(1, known))];
        ArchiveRestoreOptions target = _random.Next(3) == 0
            ? new() { Index = near.Index.Min + (ulong)_random.Next(4) }
            : new() { Time = near.Time.Min.AddMilliseconds(_random.Next(-1000, 1000)) };
        try
        {
            ArchiveRestoreResult result = await archive.VerifyAsync(_scenario.NewDirectory(), target);
            long[] allowed = target.Time is { } time
                ? [.. _model.At(time).DefaultIfEmpty()]
                : [.. _model.At(status.Timelines[result.Timeline - 1].ClusterId, target.Index!.Value)];
            Assert.True(
                allowed.Contains(result.Member.Content.Keys),
                $"{target.Time:o}{target.Index} gives {result}, and the model {string.Join(" or ", allowed)} keys.");
            return true;
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.NotRestorable)
        {
            return false;
        }
    }
}
