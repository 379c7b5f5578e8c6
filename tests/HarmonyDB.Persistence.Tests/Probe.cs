using System.Threading.Channels;
using Reactive.Streams;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A subscriber that signals only the demand that a test asks for, and fails if it gets more.</summary>
public sealed class Probe<T> : ISubscriber<T>, IDisposable
{
    private readonly TaskCompletionSource<ISubscription> _subscription =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<T> _elements = Channel.CreateUnbounded<T>();
    private long _demand;

    public void OnSubscribe(ISubscription subscription) => _subscription.SetResult(subscription);

    public void OnNext(T element) => _ = Interlocked.Decrement(ref _demand) >= 0
        ? _elements.Writer.TryWrite(element)
        : _elements.Writer.TryComplete(new InvalidOperationException("An element came without demand."));

    public void OnError(Exception cause) => _elements.Writer.TryComplete(cause);

    public void OnComplete() => _elements.Writer.TryComplete();

    /// <summary>Requests exactly so many elements, and waits for them.</summary>
    public async Task<T[]> TakeAsync(int count)
    {
        Interlocked.Add(ref _demand, count);
        (await _subscription.Task).Request(count);
        var taken = new T[count];
        for (int i = 0; i < count; i++)
        {
            taken[i] = await _elements.Reader.ReadAsync().AsTask().WaitAsync(Plugins.Timeout);
        }

        return taken;
    }

    /// <summary>Waits for the stream to complete, without any demand.</summary>
    public async Task CompletedAsync() =>
        Assert.False(await _elements.Reader.WaitToReadAsync().AsTask().WaitAsync(Plugins.Timeout));

    public void Dispose() => _subscription.Task.ContinueWith(s => s.Result.Cancel(), TaskScheduler.Default);
}
