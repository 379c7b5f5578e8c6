using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting.Tests;

/// <summary>Keeps every event that a host logs.</summary>
internal sealed class RecordingLoggerProvider : ILoggerProvider
{
    private readonly ConcurrentQueue<LoggedEvent> _events = new();

    public IReadOnlyList<LoggedEvent> Events => [.. _events];

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void Dispose()
    {
        // What was kept stays readable after the host is gone.
    }

    private sealed class Logger(RecordingLoggerProvider owner, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            owner._events.Enqueue(new LoggedEvent(
                category, logLevel, eventId, formatter(state, exception),
                state is IEnumerable<KeyValuePair<string, object?>> fields
                    ? new Dictionary<string, object?>(fields)
                    : []));
    }
}

/// <summary>An event that was logged.</summary>
internal sealed record LoggedEvent(
    string Category, LogLevel Level, EventId Id, string Text, IReadOnlyDictionary<string, object?> Fields);
