using Microsoft.Extensions.Logging;

namespace HarmonyDB.Testing;

/// <summary>Holds the thread that logs an event, and with it the part of the node that it belongs to.</summary>
public sealed class StallingLoggerProvider(string eventName) : ILoggerProvider, ILoggerFactory, ILogger
{
    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ManualResetEventSlim _ended = new();

    /// <summary>Ends when the thread is held.</summary>
    public Task HasBegun => _begun.Task;

    /// <summary>Releases the thread.</summary>
    public void End() => _ended.Set();

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("It only holds threads.");

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (eventId.Name == eventName)
        {
            _begun.TrySetResult();
            _ended.Wait();
        }
    }

    // Of the host, or of the test: either way no thread waits for ever.
    public void Dispose() => _ended.Set();
}
