using Akka.TestKit.Xunit2;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;
using HarmonyDB.Testing;
using Microsoft.Extensions.Logging;
using Xunit;

namespace HarmonyDB.Tests.Telemetry;

/// <summary>What is logged for operators, and where.</summary>
public sealed class NodeLogTests : TestKit
{
    public NodeLogTests()
        : base(TestSettings.ForActors)
    {
    }

    [Fact]
    public void Node_WithoutLoggers_WritesToTheActorSystemsLog()
    {
        ILogger log = NodeLogging.Register(Sys, null).Factory.CreateLogger("any");
        EventFilter.Warning(contains: "100 {0} %").ExpectOne(() => log.LogWarning("{Text}", "100 {0} %"));
        EventFilter.Exception<InvalidOperationException>(contains: "it failed").ExpectOne(
            () => log.LogError(new InvalidOperationException("why"), "it failed"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Notices_HaveAnEventOfTheirKindAndTheRightLevel()
    {
        var events = new RecordingLogger();
        var log = new NodeLog(events);
        log.Notice(new RoleNotice(Role.Follower, new Term(7), "n2", null, ""));
        log.Notice(new RoleNotice(Role.Candidate, new Term(8), null, TimeSpan.FromMilliseconds(612), ""));
        log.Notice(new RoleNotice(Role.Follower, new Term(8), null, null, ""));
        log.Notice(new NoticeEffect(NoticeKind.DiskSpace, true, "full"));
        log.Notice(new NoticeEffect(NoticeKind.Snapshot, false, "sent"));
        log.Notice(new NoticeEffect(NoticeKind.Refusal, true, "a stranger"));
        log.Notice(new NoticeEffect(NoticeKind.Membership, false, "born"));
        Assert.Equal(
            [
                "Information LeaderKnown: Follower in term 7, leader is n2.",
                "Information LeaderSilent: Candidate in term 8, no leader known. A leader was last heard 612 ms ago. "
                    + "If it still runs, check its CPU, the network, and whether the application sends large messages "
                    + "over Akka.Remote: heartbeats wait behind them.",
                "Information LeaderMissing: Follower in term 8, no leader known.",
                "Warning DiskSpace: full",
                "Information Snapshot: sent",
                "Warning PeerRefused: a stranger",
                "Information Membership: born",
            ],
            events.Lines);
    }
}
