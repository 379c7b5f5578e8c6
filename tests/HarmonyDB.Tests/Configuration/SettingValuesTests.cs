using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

public sealed class SettingValuesTests
{
    [Theory]
    [InlineData("True", true)]
    [InlineData("yes", true)]
    [InlineData("NO", false)]
    [InlineData("Off", false)]
    public void Switch_AnySpelling_IsRead(string text, bool expected)
    {
        NodeSettings settings = TestSettings.Read($"harmony.raft {{ pre-vote = {text}, lease-reads = {text} }}");

        Assert.Equal(expected, settings.Raft.PreVote);
        Assert.Equal(expected ? LeaseReadMode.On : LeaseReadMode.Off, settings.Raft.LeaseReads);
    }

    [Theory]
    [InlineData("5min", 300_000)]
    [InlineData("1h30m", 5_400_000)]
    [InlineData("1 hour 30 seconds", 3_630_000)]
    [InlineData("1.5 s", 1500)]
    [InlineData("2e3ms", 2000)]
    [InlineData("2000000us", 2000)]
    [InlineData("2000000000 ns", 2000)]
    [InlineData("1d", 86_400_000)]
    public void Duration_WithUnit_IsReadWithoutWarning(string text, long milliseconds)
    {
        NodeSettings settings = TestSettings.Read($"harmony.hash-check.interval = {text}");

        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), settings.HashCheck.Interval);
        Assert.Empty(settings.Warnings);
    }

    [Theory]
    [InlineData("1.5GiB", 3L << 29)]
    [InlineData("64mb", 64_000_000)]
    [InlineData("64M", 64 << 20)]
    [InlineData("2 mebibytes", 2 << 20)]
    [InlineData("2 gigabytes", 2_000_000_000)]
    [InlineData("2000000", 2_000_000)]
    [InlineData("1e7 B", 10_000_000)]
    [InlineData("1EiB", 1L << 60)]
    public void Size_AnySpelling_IsRead(string text, long bytes) =>
        Assert.Equal(bytes, TestSettings.Read($"harmony.log.retain-bytes = {text}").LogRetainBytes);

    [Theory]
    [InlineData("hash-check.interval = 5M", "a duration such as")]
    [InlineData("hash-check.interval = \"1,500\"", "a duration such as")]
    [InlineData("hash-check.interval = 1h30", "a duration such as")]
    [InlineData("hash-check.interval = 1 500", "a duration such as")]
    [InlineData("hash-check.interval = 30s 1h", "a duration such as")]
    [InlineData("hash-check.interval = 500", "is 500 (500ms); it must be from 1s to 1d")]
    [InlineData("log.retain-bytes = 17EiB", "is 17EiB; it must be from")]
    [InlineData("log.retain-bytes = 1.2.3GiB", "a size such as")]
    [InlineData("store.max-readers = 1.000", "a whole number")]
    [InlineData("raft.pre-vote = 1", "on or off")]
    [InlineData("server.listen = []", "not a section or a list")]
    [InlineData("compaction { mode = periodic, retention = 10080 }", "10080 without a unit")]
    [InlineData("compaction.retention = 100000", "or set harmony.compaction.mode = revision")]
    [InlineData("data-dir = \"D:\\temp\\node1\"", "\"D:\\temp\\node1\", which has control characters")]
    [InlineData("data-dir = \"~/data\"", "write \"./~/data\"")]
    [InlineData("data-dir = \"$HOME/data\"", "not expanded")]
    [InlineData("data-dir = \"'data'\"", "only double quotes")]
    [InlineData("server.tls.trusted-ca-file = \"~/ca.pem\"", "not expanded")]
    public void Value_ThatWouldBeMisread_IsRejectedWithTheRemedy(string setting, string message) =>
        Assert.Contains(message, TestSettings.Problem($"harmony.{setting}"), StringComparison.Ordinal);

    [Fact]
    public void Duration_WithoutUnit_IsMillisecondsWithAWarning()
    {
        NodeSettings settings = TestSettings.Read("harmony.compaction { mode = periodic, retention = 60000 }");

        Assert.Equal(TimeSpan.FromMinutes(1), settings.Compaction.Retention);
        Assert.StartsWith(
            "harmony.compaction.retention = 60000 has no unit and is read as milliseconds",
            Assert.Single(settings.Warnings),
            StringComparison.Ordinal);
    }

    [Fact]
    public void ClientUrls_OneString_IsAListOfOne() => Assert.Equal(
        ["http://127.0.0.1:2379"],
        TestSettings.Read("""
            harmony.cluster.members = [
              { name = n1, raft-address = "127.0.0.1:1", client-urls = "http://127.0.0.1:2379" }
            ]
            """).Self.ClientUrls);
}
