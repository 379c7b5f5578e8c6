using HarmonyDB.Dispatch;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Keeps the application's log providers off the threads that heartbeats depend on: a provider may wait for a disk or
/// a full pipe. Events from those threads are written in order on the thread pool.
/// </summary>
/// <param name="logger">Takes the events.</param>
internal sealed class DeferredLogger(ILogger logger) : ILogger
{
    /// <summary>While so many events wait for a provider, further ones are dropped.</summary>
    public const int MaxWaiting = 1000;

    private readonly Lock _lock = new();
    private Task _written = Task.CompletedTask;
    private int _waiting;

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => logger.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => InlineScope.IsOpen || logger.IsEnabled(logLevel);

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (!InlineScope.IsOpen)
        {
            logger.Log(logLevel, eventId, state, exception, formatter);
            return;
        }

        lock (_lock)
        {
            if (Volatile.Read(ref _waiting) < MaxWaiting)
            {
                Interlocked.Increment(ref _waiting);
                _written = _written.ContinueWith(Write, TaskScheduler.Default);
            }
        }

        void Write(Task previous)
        {
            Interlocked.Decrement(ref _waiting);
            if (logger.IsEnabled(logLevel))
            {
                new ForgivingLogger(logger).Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
