using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Tests.Actors;
using Xunit;

namespace HarmonyDB.Tests.Requests;

/// <summary>A slow operation is logged with its stages, and never in more than a line a second.</summary>
public sealed class SlowOperationTests : ClientScenario
{
    private static readonly TimeSpan Threshold = TimeSpan.FromMilliseconds(300);

    public SlowOperationTests()
        : base("max-batch-commands = 1")
    {
    }

    [Fact]
    public void Write_TakesAsLongAsTheThreshold_IsToldWithItsStages()
    {
        Lead();
        Submit("key", valueBytes: 100);
        ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
        Pass(Threshold);
        EventFilter.Warning(
            contains: "Put took 300 ms: 10 queue, 50 flush, 150 replicate, 90 apply. Key of 3 bytes, 109 bytes in all, "
                + "revision 7, 1 commands in its batch. Others as slow: 0.")
            .ExpectOne(() => Apply(batch, proposed: 10, durable: 60, committed: 210));
    }

    [Fact]
    public void Write_QuorumHasItBeforeTheLeadersOwnDisk_WaitedForTheFlushAlone()
    {
        Lead();
        Submit("key");
        ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
        Pass(Threshold);
        EventFilter.Warning(contains: "0 queue, 280 flush, 0 replicate, 20 apply")
            .ExpectOne(() => Apply(batch, proposed: 0, durable: 280, committed: 5));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Writes_FasterThanTheThreshold_AreNotTold()
    {
        Lead();
        Submit("key");
        ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
        Pass(Threshold - TimeSpan.FromTicks(1));
        EventFilter.Warning(contains: "Slow").Expect(0, TimeSpan.FromSeconds(3), () => Apply(batch, 0, 0, 0));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Threshold_Off_NothingIsTold()
    {
        IActorRef client = Create(Settings("", "slow-operation-threshold = off"));
        client.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(2)), Raft.Ref);
        client.Tell(new SubmitCommand(Put("key"), Timeout), User.Ref);
        ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
        Pass(TimeSpan.FromSeconds(1));
        EventFilter.Warning(contains: "Slow").Expect(0, TimeSpan.FromSeconds(3), () => Apply(batch, 0, 0, 0));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Writes_ManyAreSlow_OneLineASecondAboutTheSlowest()
    {
        Lead();
        var batches = new Queue<ProposeBatch>();
        void Begin()
        {
            Submit($"key{batches.Count}");
            batches.Enqueue(Raft.ExpectMsg<ProposeBatch>());
        }

        Begin();
        Pass(TimeSpan.FromMilliseconds(1));
        Begin();
        Begin();
        Pass(TimeSpan.FromMilliseconds(1));
        Begin();
        Pass(Threshold);
        EventFilter.Warning(contains: "Put took 302 ms").ExpectOne(() => Apply(batches.Dequeue(), 0, 0, 0));
        EventFilter.Warning(contains: "Slow").Expect(0, TimeSpan.FromSeconds(3), () =>
        {
            while (batches.TryDequeue(out ProposeBatch? batch))
            {
                Apply(batch, 0, 0, 0);
            }

            Pass(TimeSpan.FromMilliseconds(999));
        });
        EventFilter.Custom(e => e.Message.ToString() is { } text
                && text.Contains("Put took 301 ms", StringComparison.Ordinal)
                && text.EndsWith("Others as slow: 2.", StringComparison.Ordinal))
            .ExpectOne(() => Pass(TimeSpan.FromMilliseconds(1)));
        EventFilter.Warning(contains: "Slow").Expect(0, TimeSpan.FromSeconds(3), () => Pass(TimeSpan.FromSeconds(2)));
    }

    [Fact]
    public void Write_AnotherNodeLeads_IsToldWithTheTimeItWasThere()
    {
        Submit("key");
        Pass(TimeSpan.FromMilliseconds(100));
        Follow(term: 2);
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Pass(TimeSpan.FromMilliseconds(250));
        EventFilter.Warning(contains: "Put took 350 ms: 100 queue, 250 on the way to the leader and back.")
            .ExpectOne(() =>
            {
                Peer.Reply(new ForwardedBatchResponse(
                    batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 9 }]));
                User.ExpectMsg<CommandResponse>();
            });
    }

    [Fact]
    public void Read_WaitsAsLongAsTheThreshold_IsToldWithItsStages()
    {
        Read();
        Pass(TimeSpan.FromMilliseconds(100));
        Lead();
        AskReadIndex question = Raft.ExpectMsg<AskReadIndex>();
        Pass(TimeSpan.FromMilliseconds(50));
        Pass(TimeSpan.FromMilliseconds(200));
        EventFilter.Warning(
                contains: "Slow read: it waited 350 ms: 100 queue, 50 until the leader had confirmed it, 200 apply.")
            .ExpectOne(() =>
            {
                Raft.Send(
                    Client,
                    new CompleteReadEffect(question.RequestId, true) { IndexKnownAt = TimeSpan.FromMilliseconds(150) });
                User.ExpectMsg<ReadResponse>();
            });
    }

    [Fact]
    public void Write_NoAnswerByItsDeadline_IsToldWithHowManyLeadersHadIt()
    {
        Submit("key");
        EventFilter.Warning(contains: "Put failed after 5000 ms. Leaders that received it and did not respond: 0. Key "
            + "of 3 bytes").ExpectOne(() => Pass(Timeout));
        Lead();
        Submit("key");
        Raft.ExpectMsg<ProposeBatch>();
        EventFilter.Warning(contains: "Put failed after 5000 ms. Leaders that received it and did not respond: 1.")
            .ExpectOne(() => Pass(Timeout));
    }

    [Fact]
    public void Read_NoAnswerByItsDeadline_IsTold()
    {
        Read();
        EventFilter.Warning(contains: "Slow read: no leader confirmed it within 5000 ms.")
            .ExpectOne(() => Pass(Timeout));
    }

    private void Apply(ProposeBatch batch, int proposed, int durable, int committed)
    {
        Raft.Reply(new CompleteBatchEffect(batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 7 }])
        {
            Times = new BatchTimes(
                TimeSpan.FromMilliseconds(proposed),
                TimeSpan.FromMilliseconds(durable),
                TimeSpan.FromMilliseconds(committed)),
        });
        User.ExpectMsg<CommandResponse>();
    }
}
