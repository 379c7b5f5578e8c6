using HarmonyDB.DataFolder;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>The log's retention for settings, a store and a volume. Sizes are in MiB.</summary>
public sealed class LogBudgetTests
{
    [Theory]
    [InlineData("", 1, 100_000, 128, 4096)]
    [InlineData("", 300, 100_000, 600, 4096)]
    [InlineData("", 9000, 100_000, 1024, 4096)]
    [InlineData("", 300, 400, 100, 200)]
    [InlineData("retain-bytes = 1GiB", 1, 400, 1024, 200)]
    [InlineData("retain-for-followers-bytes = 4GiB", 1, 400, 100, 4096)]
    public void Limit_LowersOnlyWhatIsAuto(string setting, long store, long room, long retained, long forFollowers)
    {
        ReplicaOptions options = TestSettings.Read($"harmony.log {{ {setting} }}").ToReplicaOptions();
        var truncate = new TruncateLogEffect(default, options.RetainLogBytes)
        {
            FollowersRetainBytes = options.RetainLogForFollowersBytes,
            Auto = options.AutoRetention,
        };

        TruncateLogEffect limited = new LogBudget(store << 20, room << 20).Limit(truncate);

        Assert.Equal((retained, forFollowers), (limited.RetainBytes >> 20, limited.FollowersRetainBytes >> 20));
    }

    [Theory]
    [InlineData(100_000, 4096)]
    [InlineData(400, 200)]
    public void Limit_ArchivesBacklog_FollowsTheVolumeAndNotTheStore(long room, long held) =>
        Assert.Equal(new LogHold(7, held << 20), new LogBudget(1 << 20, room << 20).Limit(new LogHold(7, 4L << 30)));
}
