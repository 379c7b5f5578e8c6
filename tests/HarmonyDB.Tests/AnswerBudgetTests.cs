using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Tests;

public sealed class AnswerBudgetTests
{
    private const int TimeoutMilliseconds = 60_000;
    private const long KiB = 1024;

    private readonly AnswerBudget _budget = new(1024 * KiB);

    [Fact(Timeout = TimeoutMilliseconds)]
    public async Task LargeWaiter_IsOvertakenOnlyBySmallReads()
    {
        using AnswerShare holder = _budget.Begin(), waiter = _budget.Begin(), large = _budget.Begin(),
        small = _budget.Begin();
        holder.Take(0, 600 * KiB);
        Task waiting = waiter.ReserveAsync(600 * KiB, default);

        Assert.Throws<TooManyRequestsException>(() => large.Take(0, 100 * KiB));
        Task behind = large.ReserveAsync(large.WantedBytes, default);
        small.Take(0, KiB);
        Assert.Equal(601 * KiB, _budget.Bytes);

        holder.Dispose();
        await Task.WhenAll(waiting, behind);
        waiter.Take(0, 500 * KiB);
        waiter.ReturnUnused();
        Assert.Equal(601 * KiB, _budget.Bytes);
    }

    [Fact(Timeout = TimeoutMilliseconds)]
    public async Task CanceledWaiter_TakesNothingAndLetsTheNextOneIn()
    {
        using AnswerShare holder = _budget.Begin(), first = _budget.Begin(), second = _budget.Begin();
        using var cancellation = new CancellationTokenSource();
        holder.Take(0, 600 * KiB);
        Task canceled = first.ReserveAsync(600 * KiB, cancellation.Token);
        Task next = second.ReserveAsync(100 * KiB, default);

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        await next;
        first.Dispose();
        Assert.Equal(700 * KiB, _budget.Bytes);
    }

    [Fact(Timeout = TimeoutMilliseconds)]
    public async Task ManyWaiters_AllGetTheirTurnWithinTheBudget()
    {
        await Task.WhenAll(Enumerable.Range(0, 8).Select(seed => Task.Run(async () =>
        {
            var random = new Random(seed);
            for (int i = 0; i < 500; i++)
            {
                using AnswerShare share = _budget.Begin();
                await share.ReserveAsync(_budget.BytesMaximum >> random.Next(10), default);
                Assert.InRange(_budget.Bytes, 1, _budget.BytesMaximum);
            }
        })));
        Assert.Equal(0, _budget.Bytes);
    }
}
