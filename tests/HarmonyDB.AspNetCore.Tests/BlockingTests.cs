using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

[CollectionDefinition(nameof(BlockingTests), DisableParallelization = true)]
[Collection(nameof(BlockingTests))]
public sealed class BlockingTests
{
    [Fact]
    public async Task BlockedPoolThreads_AreReplaced_UntilTheyContinue()
    {
        int before = MinThreads();
        var response = new TaskCompletionSource();
        Task callers = Task.WhenAll(Enumerable.Range(0, 50).Select(_ => Task.Run(() => Blocking.Wait(response.Task))));
        await Poll.UntilAsync("each has a replacement", () => MinThreads() == before + 50);

        response.SetException(new TimeoutException());

        await Assert.ThrowsAsync<TimeoutException>(() => callers);
        Assert.Equal(before, MinThreads());
    }

    private static int MinThreads()
    {
        ThreadPool.GetMinThreads(out int workers, out _);
        return workers;
    }
}
