using Akka.TestKit;
using Akka.TestKit.Xunit2;
using HarmonyDB.Client;
using HarmonyDB.Requests;
using HarmonyDB.Tests.Actors;
using Xunit;

namespace HarmonyDB.Tests.Requests;

/// <summary>Who asks the front door is answered, or told why not, in any case.</summary>
public sealed class WaitingCallsTests : TestKit
{
    // A second for the request, two for a node that hangs, and one more ring, since the first may come at once.
    private const int RingsUntilLate = 7;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly TestProbe _client;
    private readonly RingingTime _time = new();
    private readonly WaitingCalls _calls;

    public WaitingCallsTests()
        : base(TestSettings.ForActors)
    {
        _client = CreateTestProbe("client");
        _calls = new WaitingCalls(new ClientMailbox(requestsMaximum: 4, bytesMaximum: 1000), _time);
    }

    [Fact]
    public async Task Question_IsAnswered_TheFirstAnswerCounts()
    {
        Task<object?> call = AskAsync("question");
        _client.ExpectMsg("question");
        _client.Reply("answer");
        _client.Reply("another");
        Assert.Equal("answer", await call.WaitAsync(Patience));
    }

    [Fact]
    public async Task Caller_GivesUp_EndsAtOnceAndTheAnswerIsNobodys()
    {
        using var cancellation = new CancellationTokenSource();
        Task<object?> call = AskAsync("question", cancellationToken: cancellation.Token);
        _client.ExpectMsg("question");
        await cancellation.CancelAsync();
        OperationCanceledException exception = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call.WaitAsync(Patience));
        Assert.Equal(cancellation.Token, exception.CancellationToken);
        _client.Reply("answer");
        Assert.True(call.IsCanceled);
    }

    [Fact]
    public async Task Caller_HasGivenUpBefore_NothingIsSent()
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => AskAsync("question", cancellationToken: new CancellationToken(canceled: true)));
        _client.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public async Task ClientActor_Hangs_EveryCallEndsSomeTimeAfterItsDeadline()
    {
        Task<object?> write = AskAsync("write", mayHaveHappened: true);
        Task<object?> read = AskAsync("read");
        _time.Ring(RingsUntilLate - 1);
        Assert.True(_time.IsSet);
        Assert.False(write.IsCompleted || read.IsCompleted);
        _time.Ring(1);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => write.WaitAsync(Patience));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => read.WaitAsync(Patience));
        Assert.False(_time.IsSet);
    }

    [Fact]
    public async Task Node_Ends_WhoWasNotAnsweredLearnsThatNobodyTookIt()
    {
        Task<object?>[] calls = [AskAsync("1"), AskAsync("2"), AskAsync("3")];
        _client.ExpectMsg("1");
        _client.Reply("answer");
        _calls.Stop();
        Assert.Equal(["answer", null, null], await Task.WhenAll(calls).WaitAsync(Patience));

        // More than the mailbox has room for: who comes too late takes none.
        for (int i = 0; i < 5; i++)
        {
            Assert.Null(await AskAsync("late"));
        }
    }

    [Fact]
    public async Task Caller_BlocksWhenItIsAnswered_TheOthersGoOn()
    {
        using var isReleased = new ManualResetEventSlim();
        async Task<object?> BlockAsync()
        {
            object? answer = await AskAsync("0").ConfigureAwait(false);
            isReleased.Wait();
            return answer;
        }

        Task<object?> blocked = BlockAsync();
        Task<object?>[] others = [AskAsync("1"), AskAsync("2"), AskAsync("3")];
        for (int i = 0; i <= others.Length; i++)
        {
            _client.ExpectMsg($"{i}");
            _client.Reply(i);
        }

        Assert.Equal([1, 2, 3], await Task.WhenAll(others).WaitAsync(Patience));
        Assert.False(blocked.IsCompleted);
        isReleased.Set();
        Assert.Equal(0, await blocked.WaitAsync(Patience));
    }

    // Async, so that what is thrown at once is the task's, too.
    private async Task<object?> AskAsync(string question, bool mayHaveHappened = false, CancellationToken cancellationToken = default) =>
        await _calls.AskAsync(_client.Ref, question, 1, TimeSpan.FromSeconds(1), mayHaveHappened, cancellationToken).ConfigureAwait(false);
}
