using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>An export's reads on a link that cannot carry them all within their deadline.</summary>
public sealed class ReadsAtOnceTests
{
    private readonly ReadsAtOnce _reads = new();

    [Fact]
    public async Task AfterATimeout_ReadsWaitForThoseThatRun_AndThenRunAlone()
    {
        var late = new TaskCompletionSource<int>();
        var slow = new TaskCompletionSource<int>();
        var repeated = new TaskCompletionSource<int>();
        Task<int> first = _reads.RunAsync(() => late.Task, () => AfterAsync(slow.Task, repeated.Task));
        Task<int> second = _reads.RunAsync(() => slow.Task);
        Task<int> timedOut = _reads.RunAsync(
            () => Task.FromException<int>(new RequestTimeoutException("late")),
            () => AfterAsync(slow.Task, Task.FromResult(3)));
        Task<int> later =
            _reads.RunAsync(() => Task.FromResult(-1), () => AfterAsync(slow.Task, Task.FromResult(4)));

        late.SetException(new RequestTimeoutException("late"));
        slow.SetResult(2);
        repeated.SetResult(1);

        int[] results = await Task.WhenAll(first, second, timedOut, later);
        Assert.Equal([1, 2, 3, 4], results);

        static Task<int> AfterAsync(Task earlier, Task<int> result) =>
            earlier.IsCompleted ? result : Task.FromResult(-1);
    }

    [Fact]
    public async Task ReadThatTimesOutAlone_Fails_AndSoDoThoseBehindIt()
    {
        int attempts = 0;

        await Assert.ThrowsAsync<RequestTimeoutException>(() => _reads.RunAsync(TimeOutAsync));
        await Assert.ThrowsAsync<RequestTimeoutException>(() => _reads.RunAsync(TimeOutAsync));

        Assert.Equal(2, attempts);

        Task<int> TimeOutAsync()
        {
            attempts++;
            return Task.FromException<int>(new RequestTimeoutException("late"));
        }
    }
}
