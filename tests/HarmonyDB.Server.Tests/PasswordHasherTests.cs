using HarmonyDB.Client;
using HarmonyDB.Server.Services;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Which logins get a hash, and in which order.</summary>
public sealed class PasswordHasherTests : IDisposable
{
    private readonly ManualResetEventSlim _release = new();

    public void Dispose() => _release.Dispose();

    [Fact]
    public async Task Queue_RunsFewAtATime_SkipsThoseThatLeave_AndRejectsBeyondItsBound()
    {
        var queue = new HashQueue(threads: 1, maxWaiting: 2);
        using var leaves = new CancellationTokenSource();
        Task<bool> running = Occupy(queue);
        Task<bool> waiting = queue.RunAsync("a", () => _release.IsSet, default);
        Task<bool> leaving = queue.RunAsync("a", () => true, leaves.Token);

        await Assert.ThrowsAsync<TooManyRequestsException>(() => queue.RunAsync("a", () => true, default));
        await leaves.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leaving);
        Task<bool> admitted = queue.RunAsync("a", () => _release.IsSet, default);
        _release.Set();

        Assert.DoesNotContain(false, await Task.WhenAll(running, waiting, admitted));
    }

    [Fact]
    public async Task Queue_LetsUsersTakeTurns_AndTheLongestLineMakesRoom()
    {
        var queue = new HashQueue(threads: 1, maxWaiting: 5);
        string order = "";
        Task<bool> running = Occupy(queue);
        Task<string>[] logins = [.. "aaaaabb".Select(user => queue.RunAsync($"{user}", () => order += user, default))];

        _release.Set();

        await Task.WhenAll([running, .. logins[..3], .. logins[5..]]);
        Assert.Equal("ababa", order);
        await Assert.ThrowsAsync<TooManyRequestsException>(() => logins[3]);
        await Assert.ThrowsAsync<TooManyRequestsException>(() => logins[4]);
    }

    [Fact]
    public async Task WrongPassword_IsNotHashedAgain_AndPassesOnceItIsSet()
    {
        var queue = new HashQueue(threads: 1, maxWaiting: 0);
        var hasher = new PasswordHasher(queue);
        string hash = await hasher.HashAsync("new", 4, default);
        Assert.False(await hasher.VerifyAsync("a", "old", hash, 4, default));

        Task<bool> running = Occupy(queue);
        Assert.False(await hasher.VerifyAsync("a", "old", hash, 4, default));
        _release.Set();
        await running;

        Assert.True(await hasher.VerifyAsync("a", "new", hash, 4, default));
        Assert.True(await hasher.VerifyAsync("a", "old", await hasher.HashAsync("old", 4, default), 4, default));
    }

    [Fact]
    public void FailedLogins_KeepsOnlyTheLatest()
    {
        var failed = new FailedLogins();
        UInt128[] attempts =
            [.. Enumerable.Range(0, FailedLogins.Capacity + 1).Select(i => failed.IdOf($"{i}", "", ""))];

        Array.ForEach(attempts, failed.Add);

        Assert.Equal(attempts[1..], attempts.Where(failed.Contains));
    }

    private Task<bool> Occupy(HashQueue queue) => queue.RunAsync(
        "other", () => _release.Wait(AuthNode.WaitLimit) && !Thread.CurrentThread.IsThreadPoolThread, default);
}
