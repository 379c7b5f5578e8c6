using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Tests.Requests;

/// <summary>Every caller gets a result or a reason, and writes keep their order.</summary>
public sealed class RequestGatewayTests : TestKit
{
    private const int MaxRequests = 100;

    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Sweep = TimeSpan.FromMilliseconds(100);

    private readonly FakeTimeProvider _time = new();
    private readonly RequestGateway _gateway;
    private readonly TestProbe _client;

    public RequestGatewayTests()
        : base(TestSettings.ForActors)
    {
        _client = CreateTestProbe();
        _gateway = new RequestGateway(
            TestSettings.Read($"harmony.limits {{ max-pending-requests = {MaxRequests}, max-pending-bytes = 1MiB }}")
                .Limits,
            _time);
    }

    [Fact]
    public async Task Write_TwoResponses_TheFirstCounts()
    {
        _gateway.Connect(_client);
        Task<CommandResult> write = WriteAsync(1);

        ExpectWrite(_client, 1);
        _client.Reply(Applied(7));
        _client.Reply(Applied(8));

        Assert.Equal(7, (await write.WaitAsync(WaitLimit)).Revision);
    }

    [Theory]
    [InlineData(ClusterVersion.Oldest - 1)]
    [InlineData(ClusterVersion.Oldest)]
    public async Task Write_OnANodeThatLags_IsSentWithItsCaller_OnlyFromTheOldestVersionOn(int confirmed)
    {
        var gateway = new RequestGateway(TestSettings.Read("").Limits, _time, new LaggingGate(confirmed));
        gateway.Connect(_client);
        var options = new RequestOptions(Timeout, UsesSession: false) { Caller = () => new Caller { User = "ann" } };

        Task write = gateway.WriteAsync(Put(1), options, CancellationToken.None);

        if (confirmed < ClusterVersion.Oldest)
        {
            await Assert.ThrowsAsync<ClusterVersionException>(() => write);
        }
        else
        {
            Assert.Equal("ann", _client.ExpectMsg<SubmitCommand>(WaitLimit).Command.Caller.User);
        }
    }

    [Fact]
    public void Login_BelowTheOldestVersion_IsSent_SoThatAnOperatorCanFinalize() => Assert.Equal(
        ClusterVersion.V2,
        ClusterVersion.AwaitedBy(new() { Auth = new() { Action = AuthCommand.Types.Action.Login } }));

    [Fact]
    public void Connect_WritesWereWaiting_SendsThemInOrderWithTheRestOfTheirTimeout()
    {
        for (int i = 1; i <= 50; i++)
        {
            _ = WriteAsync(i);
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }

        _gateway.Connect(_client);
        _ = WriteAsync(51);

        for (int i = 1; i <= 51; i++)
        {
            Assert.Equal(Timeout - TimeSpan.FromMilliseconds(51 - i), ExpectWrite(_client, i).Timeout);
        }
    }

    [Fact]
    public async Task Connect_AfterARebuild_ResendsOnlyWritesThatHadNoEffect()
    {
        _gateway.Connect(_client);
        Task<CommandResult>[] writes = [.. Enumerable.Range(1, 3).Select(i =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(1));
            return WriteAsync(i);
        })];

        _gateway.Suspend();
        ExpectWrite(_client, 1);
        _client.Reply(new CommandResponse(null, WriteOutcomes.Unknown()));
        ExpectWrite(_client, 2);
        _client.Reply(new CommandResponse(null, new NodeStoppedException("Nothing was written.")));
        _gateway.Requeue();
        TestProbe next = CreateTestProbe();
        _gateway.Connect(next);

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => writes[0].WaitAsync(WaitLimit));
        foreach (int i in (int[])[2, 3])
        {
            ExpectWrite(next, i);
            next.Reply(Applied(i));
            Assert.Equal(i, (await writes[i - 1].WaitAsync(WaitLimit)).Revision);
        }
    }

    [Fact]
    public async Task Write_CancelledOrExpiredBeforeItWasSent_IsNeverSent()
    {
        using var cancellation = new CancellationTokenSource();
        Task cancelled = WriteAsync(1, cancellationToken: cancellation.Token);
        Task expired = WriteAsync(2);

        await cancellation.CancelAsync();
        _time.Advance(Timeout);
        _gateway.Connect(_client);
        _ = WriteAsync(3);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(WaitLimit));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => expired.WaitAsync(WaitLimit));
        ExpectWrite(_client, 3);
    }

    [Fact]
    public async Task Write_AboveTheLimitOfBytes_IsTakenAlone_AndLocksOutNoDeleteOrAlarm()
    {
        var options = new RequestOptions(Timeout, UsesSession: false);
        Task[] taken =
        [
            WriteAsync(1, 1200 << 10),
            _gateway.WriteAsync(new() { DeleteRange = new() { Key = Put(1).Put.Key } }, options, default),
            _gateway.WriteAsync(new() { Alarm = new() { Kind = (int)AlarmKind.NoSpace } }, options, default),
        ];

        TooManyRequestsException refusal = await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(2));

        Assert.Contains("harmony.limits.max-pending-bytes", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(taken, call => call.IsCompleted);
    }

    [Theory]
    [InlineData(10_000, 50_000)]
    [InlineData(10_001, 50_001)]
    public void Write_TheLimitIsRaised_MoreMayWait(int setting, int writes) => Assert.Equal(
        writes, TestSettings.Read($"harmony.limits.max-pending-requests = {setting}").Limits.MaxWaitingWrites);

    [Fact]
    public void Write_CarriesItsClass()
    {
        var gateway = new RequestGateway(TestSettings.Read("").Limits, _time, new LaggingGate(ClusterVersion.Oldest));
        gateway.Connect(_client);
        var txn = new TxnCommand { Success = { new OperationCommand { Put = Put(1).Put } } };

        _ = gateway.WriteAsync(new() { Txn = txn, WorkClass = (uint)WorkClass.Queue }, new(Timeout, false), default);

        Assert.Equal(WorkClass.Queue, CommandSpace.ClassOf(_client.ExpectMsg<SubmitCommand>(WaitLimit).Command));
    }

    [Fact]
    public async Task Write_TooManyAreWaiting_IsRejectedUntilOneLeaves()
    {
        using var cancellation = new CancellationTokenSource();
        _ = WriteAsync(0, cancellationToken: cancellation.Token);
        for (int i = 1; i < MaxRequests; i++)
        {
            _ = WriteAsync(i);
        }

        await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(MaxRequests));
        Assert.False(_gateway.ReadIndexAsync(Timeout, default).AsTask().IsCompleted, "Reads have their own limit.");
        await cancellation.CancelAsync();
        Assert.False(WriteAsync(MaxRequests).IsCompleted);
    }

    [Fact]
    public async Task Write_TooManyBytesAreWaiting_IsRejectedButASingleOneFits()
    {
        Assert.False(WriteAsync(1, valueBytes: 1200 << 10).IsCompleted);

        await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(2));
    }

    [Fact]
    public async Task Write_LargeOnesGetTheWholeLimit_AndASmallOneStillFits()
    {
        Assert.False(WriteAsync(1, valueBytes: 511 << 10).IsCompleted);
        Assert.False(WriteAsync(2, valueBytes: 511 << 10).IsCompleted);

        await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(3, valueBytes: 32 << 10));
        Assert.False(WriteAsync(4, valueBytes: 16 << 10).IsCompleted);
    }

    [Fact]
    public async Task Write_CancelledInTheMailbox_IsCountedUntilTheActorHasStopped()
    {
        _gateway.Connect(_client);
        using var cancellation = new CancellationTokenSource();
        _ = WriteAsync(1, valueBytes: 1200 << 10, cancellation.Token);
        await cancellation.CancelAsync();

        await Assert.ThrowsAsync<TooManyRequestsException>(() => WriteAsync(2));
        _gateway.Suspend();
        _gateway.Requeue();
        Assert.False(WriteAsync(3).IsCompleted);
    }

    [Fact]
    public async Task Requests_TheActorHangs_FailSomeTimeAfterTheirDeadline()
    {
        _gateway.Connect(_client);
        Task write = WriteAsync(1);
        Task read = _gateway.ReadIndexAsync(Timeout, default).AsTask();

        // A suspended process sees one sweep, however long it was suspended.
        _time.Advance(TimeSpan.FromHours(1));
        Assert.False(write.IsCompleted || read.IsCompleted);
        for (int i = 0; i < 20; i++)
        {
            _time.Advance(Sweep);
        }

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => write.WaitAsync(WaitLimit));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => read.WaitAsync(WaitLimit));
    }

    [Fact]
    public async Task Stop_FailsWaitingAndLaterRequests()
    {
        Task waiting = WriteAsync(1);

        _gateway.Stop(new NodeStoppedException("It has."));

        await Assert.ThrowsAsync<NodeStoppedException>(() => waiting.WaitAsync(WaitLimit));
        await Assert.ThrowsAsync<NodeStoppedException>(() => WriteAsync(2));
    }

    [Fact]
    public async Task Response_ItsCallerBlocks_OtherCallersResume()
    {
        _gateway.Connect(_client);
        using var release = new ManualResetEventSlim();
        Task blocked = _gateway.WriteAsync(
            Put(0), new RequestOptions(Timeout, false), _ => release.Wait(WaitLimit), default);
        Task[] others = [WriteAsync(1), WriteAsync(2), WriteAsync(3)];

        for (int i = 0; i <= others.Length; i++)
        {
            ExpectWrite(_client, i);
            _client.Reply(Applied(i));
        }

        await Task.WhenAll(others).WaitAsync(WaitLimit);
        Assert.False(blocked.IsCompleted);
        release.Set();
        await blocked.WaitAsync(WaitLimit);
    }

    private static Command Put(int key, int valueBytes = 0) => new()
    {
        Put = new PutCommand
        {
            Key = ByteString.CopyFromUtf8($"{key}"),
            Value = ByteString.CopyFrom(new byte[valueBytes]),
        },
    };

    private static CommandResponse Applied(long revision) => new(new CommandResult { Revision = revision }, null);

    private static SubmitCommand ExpectWrite(TestProbe client, int key) =>
        client.ExpectMsg<SubmitCommand>(submit => submit.Command.Put.Key.ToStringUtf8() == $"{key}");

    private Task<CommandResult> WriteAsync(
        int key, int valueBytes = 0, CancellationToken cancellationToken = default) =>
        _gateway.WriteAsync(Put(key, valueBytes), new RequestOptions(Timeout, UsesSession: false), cancellationToken);

    private sealed class LaggingGate(int confirmed) : IVersionGate
    {
        public int KnownVersion => ClusterVersion.V1;

        public Task RequireAsync(int version, TimeSpan timeout, CancellationToken cancellationToken) =>
            version <= confirmed ? Task.CompletedTask : throw new ClusterVersionException("Too new.");
    }
}
