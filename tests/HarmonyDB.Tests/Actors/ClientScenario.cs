using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Google.Protobuf;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Requests;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Tests.Actors;

/// <summary>
/// A ClientActor with probes for RaftActor and for the leader's ClientActor. The test advances the clock.
/// </summary>
public abstract class ClientScenario : TestKit, IClientHost, ISpaceAdmission
{
    internal const ulong ClusterId = 0xC1;
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    protected ClientScenario(string limits)
        : base(TestSettings.ForActors)
    {
        Raft = CreateTestProbe("raft");
        Peer = CreateTestProbe("peer");
        User = CreateTestProbe("user");
        Gateway = new RequestGateway(Settings(limits).Limits, new FakeTimeProvider());
        Client = Create(Settings(limits));
    }

    internal TestProbe Raft { get; }

    /// <summary>The leader's ClientActor.</summary>
    internal TestProbe Peer { get; }

    /// <summary>The caller.</summary>
    internal TestProbe User { get; }

    internal IActorRef Client { get; }

    /// <summary>Whether the node has detected that its state differs from that of the other members.</summary>
    internal bool WasFoundCorrupt { get; set; }

    /// <inheritdoc cref="NodeFacts.RenewsLogin"/>
    internal bool RenewsLogin { get; set; }

    /// <inheritdoc cref="NodeFacts.IsLoginRejected"/>
    internal bool IsLoginRejected { get; set; }

    /// <inheritdoc cref="NodeFacts.WhyUnserved"/>
    internal string? WhyUnserved { get; set; }

    /// <summary>Whether the disks have room for a batch.</summary>
    internal Func<ReadOnlyMemory<byte>, long, ValueTask<SpaceVerdict>>? Judge { get; set; }

    /// <summary>Not connected unless the test does so.</summary>
    internal RequestGateway Gateway { get; }

    ISpaceAdmission IClientHost.Space => this;

    HeldReads IClientHost.HeldReads => Gateway.HeldReads;

    private TimeSpan Time { get; set; }

    internal static NodeSettings Settings(string limits, string more = "") =>
        NodeSettings.From(ConfigurationFactory.ParseString($$"""
        harmony {
          name = n1
          data-dir = "/unused"
          limits { {{limits}} }
          {{more}}
          cluster.members = [
            { name = n1, raft-address = "127.0.0.1:4053" }
            { name = n2, raft-address = "127.0.0.1:4063" }
          ]
        }
        """));

    internal static (ulong BatchId, BatchOutcome Outcome) Outcome(ForwardedBatchResponse answer) =>
        (answer.BatchId, answer.Outcome);

    internal static Command Put(string key, int valueBytes = 0) => new()
    {
        Put = new PutCommand { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[valueBytes]) },
    };

    internal static byte[] Batch(params string[] keys) =>
        new CommandBatch { Commands = { keys.Select(k => Put(k)) } }.ToByteArray();

    internal static IEnumerable<string> Keys(ReadOnlyMemory<byte> payload) =>
        CommandBatch.Parser.ParseFrom(payload.Span).Commands.Select(c => c.Put.Key.ToStringUtf8());

    TimeSpan IClientHost.Clock() => Time;

    NodeFacts IClientHost.Describe(TimeSpan now) =>
        new(ClusterId, WasFoundCorrupt ? new(ServingMode.Corrupt) : ServingState.Current, WhyUnserved: WhyUnserved)
        {
            RenewsLogin = RenewsLogin,
            IsLoginRejected = IsLoginRejected,
        };

    ICanTell IClientHost.Locate(string address) => Peer.Ref;

    ValueTask<SpaceVerdict> ISpaceAdmission.JudgeAsync(ReadOnlyMemory<byte> batch, long pendingBytes) =>
        Judge?.Invoke(batch, pendingBytes) ?? new(new SpaceVerdict(SpaceDecision.Admit));

    internal IActorRef Create(NodeSettings settings) => Sys.ActorOf(ClientActor.Props(settings, this));

    internal void Lead() => Client.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(2)), Raft.Ref);

    internal void Follow(ulong term) => Client.Tell(new LeaderKnown(false, "127.0.0.1:4063", new Term(term)), Raft.Ref);

    /// <summary>Reports that this term has no leader yet.</summary>
    internal void Miss(ulong term) => Client.Tell(new LeaderKnown(false, null, new Term(term)), Raft.Ref);

    internal void Submit(string key, int valueBytes = 0) =>
        Client.Tell(new SubmitCommand(Put(key, valueBytes), Timeout), User.Ref);

    internal void SubmitOnce(string key) =>
        Client.Tell(new SubmitCommand(Put(key), Timeout) { UsesSession = true }, User.Ref);

    internal void Read() => Client.Tell(new SubmitRead(Timeout), User.Ref);

    internal void Pass(TimeSpan time)
    {
        // Earlier messages must be handled first, so that their deadlines count from the current time.
        // Twice, because the actor sends its batches after a message to itself.
        for (int i = 0; i < 2; i++)
        {
            Client.Tell(new Identify(i), TestActor);
            ExpectMsg<ActorIdentity>();
        }

        Time += time;
        Client.Tell(ClockTick.Instance, ActorRefs.NoSender);
    }
}
