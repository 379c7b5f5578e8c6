using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Tests.Requests;

public sealed class RetryLoopTests
{
    private readonly RequestTimeoutException _outage = new("no quorum");

    [Fact]
    public async Task OnlyTransientFailuresAndUnknownOutcomes_AreRepeated()
    {
        var retry = new RetryLoop { MaxAttempts = 3 };

        Assert.Equal(3, await AttemptsAsync(retry, _outage));
        Assert.Equal(3, await AttemptsAsync(retry, new OutcomeUnknownException("the leader has changed")));
        Assert.Equal(3, await AttemptsAsync(retry, new ServerFailedException("a write", mayHaveHappened: true)));
        Assert.Equal(1, await AttemptsAsync(retry, new ServerFailedException("a read", mayHaveHappened: false)));
        Assert.Equal(1, await AttemptsAsync(retry, new NodeStoppedException("this node")));
        Assert.Equal(1, await AttemptsAsync(retry, new InvalidOperationException()));
    }

    [Fact]
    public async Task Limits_EndTheLoop()
    {
        Assert.Equal(1, await AttemptsAsync(new RetryLoop { While = _ => false }, _outage));
        Assert.Equal(2, await AttemptsAsync(new RetryLoop { MaxTime = TimeSpan.Zero }, _outage));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            RetryLoop.Unlimited.IdempotentAsync(() => Task.FromException(_outage), new CancellationToken(true)));
    }

    [Fact]
    public async Task Read_IsRepeatedOnlyUntilItsFirstItem()
    {
        int starts = 0;

        (IAsyncEnumerator<int> items, bool hasItem) =
            await RetryLoop.Unlimited.BeginReadAsync(ReadAsync, CancellationToken.None);

        Assert.Equal((true, 3), (hasItem, items.Current));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => items.MoveNextAsync().AsTask());

        async IAsyncEnumerator<int> ReadAsync()
        {
            if (++starts >= 3)
            {
                yield return starts;
            }

            await Task.FromException(_outage);
        }
    }

    private static async Task<int> AttemptsAsync(RetryLoop retry, Exception failure)
    {
        int attempts = 0;
        Assert.Same(failure, await Record.ExceptionAsync(() => retry.IdempotentAsync(Fail, CancellationToken.None)));
        return attempts;

        Task Fail() => ++attempts < 10 ? Task.FromException(failure) : Task.CompletedTask;
    }
}
