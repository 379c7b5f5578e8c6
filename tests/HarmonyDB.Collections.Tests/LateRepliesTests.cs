using HarmonyDB.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

public sealed class LateRepliesTests
{
    [Fact(Timeout = 60_000)]
    public async Task FirstAttempt_IsAwaitedForDays_WhileItsRetriesGiveWay()
    {
        var time = new FakeTimeProvider();
        var replies = new LateReplies(time, capacity: 2);
        var reply = new TaskCompletionSource();
        Task never = new TaskCompletionSource().Task;
        Task<bool> first = replies.WaitAsync("report", 1, reply.Task);
        Task<bool> second = replies.WaitAsync("report", 2, never);
        Assert.False(await replies.WaitAsync("report", 3, never));

        time.Advance(TimeSpan.FromDays(2));
        Task<bool> fourth = replies.WaitAsync("report", 4, never);
        Assert.False(await second);

        reply.SetResult();
        Assert.True(await first);
        replies.Forget("report");
        Assert.False(await fourth);
    }
}
