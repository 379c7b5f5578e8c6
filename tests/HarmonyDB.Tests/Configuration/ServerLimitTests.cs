using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

/// <summary>What a node takes at most, as it comes: where etcd has such a limit, it is etcd's.</summary>
public sealed class ServerLimitTests
{
    [Fact]
    public void Limits_WithoutSettings_AreEtcds()
    {
        NodeSettings settings = TestSettings.Read();
        Assert.Equal(1536 * 1024, settings.Limits.RequestBytesMaximum);
        Assert.Equal(128, settings.Limits.TxnOperationsMaximum);
    }

    [Fact]
    public void S2_S6_StreamsOfANodeAndOfAConnection_AreBoundedAndCanBeSet()
    {
        ServerSettings server = TestSettings.Read().Server;
        Assert.Equal(
            (110_000, 120_000, 200_000),
            (server.StreamsMaximum, server.StreamsPerConnectionMaximum, server.MaxWatches));
        Assert.Equal(7, TestSettings.Read("harmony.server.max-streams = 7").Server.StreamsMaximum);
        Assert.Contains(
            "harmony.server.max-streams",
            TestSettings.Problem("harmony.server.max-streams = 0"),
            StringComparison.Ordinal);
    }

    [Fact]
    public void S1_MemoryOfAnswers_IsBoundedAndCanBeSet()
    {
        Assert.Equal(128L << 20, TestSettings.Read().Server.AnswerBytesMaximum);
        Assert.Equal(64L << 20, TestSettings.Read("harmony.server.max-answer-bytes = 64MiB").Server.AnswerBytesMaximum);
        Assert.Contains(
            "harmony.server.max-answer-bytes",
            TestSettings.Problem("harmony.server.max-answer-bytes = 1KiB"),
            StringComparison.Ordinal);
    }
}
