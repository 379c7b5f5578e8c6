using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections;

/// <summary>
/// The threads, pauses and random numbers of queues and their consumers. A simulation overrides all of them, and so
/// runs the same code from a seed. Thread-safe.
/// </summary>
internal class Scheduler
{
    public static readonly Scheduler Default = new();

    public virtual Random Random => Random.Shared;

    /// <summary>Real time, for the pauses that an application's fake clock must not prolong.</summary>
    public virtual TimeProvider Clock => TimeProvider.System;

    public virtual Task DelayAsync(TimeSpan delay, CancellationToken token) => Task.Delay(delay, token);

    /// <inheritdoc cref="Background"/>
    public virtual Task RunAsync(Func<Task> work) => Background.RunAsync(work);

    /// <summary>Queues work behind all that is ready to run.</summary>
    public virtual void Queue(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <summary>Waits for a task that would run its continuations on the thread pool.</summary>
    public virtual Task AfterAsync(Task task) => task;

    /// <summary>Cancels, and runs the callbacks on another thread.</summary>
    public virtual Task CancelAsync(CancellationTokenSource source) => source.CancelAsync();

    /// <summary>Marks code of the application, which may block its thread, until the result is disposed.</summary>
    public virtual IDisposable? GuardThreadPool() => ThreadPoolGuard.Shared.Enter();

    /// <summary>Awaiting the result queues the rest of the calling method.</summary>
    public Yielding Yield() => new(this);

    internal sealed class Yielding(Scheduler scheduler) : INotifyCompletion, IThreadPoolWorkItem
    {
        private Action? _continuation;

        public bool IsCompleted { get; private set; }

        public Yielding GetAwaiter() => this;

        public void GetResult() => IsCompleted = true;

        public void OnCompleted(Action continuation)
        {
            _continuation = continuation;
            scheduler.Queue(this);
        }

        public void Execute() => _continuation!();
    }
}
