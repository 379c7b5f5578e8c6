using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Tests.Archive;

public sealed class StoreRequestsTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(100, 10)]
    [InlineData(ArchiveObjects.TargetBytes, 25)]
    public async Task HungRequest_IsRepeatedAfterADeadlineThatFitsItsSize(int bytes, int seconds)
    {
        var first = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<int> request = new StoreRequests(TimeSpan.Zero, null, _time).RunAsync(
            "create",
            bytes,
            attempt => first.TrySetResult(attempt.Token) ? new TaskCompletionSource<int>().Task : Task.FromResult(7),
            default);
        CancellationToken deadline = await first.Task;

        _time.Advance(TimeSpan.FromSeconds(seconds));
        Assert.False(deadline.IsCancellationRequested);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(deadline.IsCancellationRequested);
        await AdvanceUntilAsync(request);
        Assert.Equal(7, await request);
    }

    [Fact]
    public async Task Listing_WhosePageTakesTwoMinutes_Succeeds()
    {
        Task<int> listing = new StoreRequests(TimeSpan.Zero, null, _time).ListAsync(
            "list",
            async attempt =>
            {
                await Task.Delay(TimeSpan.FromMinutes(2), _time, attempt.Token);
                return 7;
            },
            default);

        await AdvanceUntilAsync(listing);

        Assert.Equal(7, await listing);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task TransientFailure_IsRetriedForTheWholeTime_AndAPermanentOneNot()
    {
        var requests = new StoreRequests(TimeSpan.FromMinutes(5), null, _time);
        await requests.RunAsync("list", 0, _ => Task.FromResult(0), default);
        Task Fail(bool isTransient) =>
            requests.RunAsync<int>("read", 0, _ => throw new ArchiveStoreException("no", isTransient), default);

        await ArchiveScenario.Refused(Fail(isTransient: false).WaitAsync(TimeSpan.FromSeconds(30)));
        Task retried = Fail(isTransient: true);
        await AdvanceUntilAsync(retried);

        await ArchiveScenario.Refused(retried);
        Assert.True(_time.GetUtcNow() - _time.Start >= TimeSpan.FromMinutes(5));
    }

    private Task AdvanceUntilAsync(Task request) => Poll.UntilAsync("the request ends", () =>
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        return request.IsCompleted;
    });
}
