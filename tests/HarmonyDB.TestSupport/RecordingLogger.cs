using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Testing;

/// <summary>Keeps every event that it and the loggers created from it receive, at any level.</summary>
public sealed class RecordingLogger : ILogger, ILoggerProvider, ILoggerFactory
{
    private readonly ConcurrentQueue<LoggedEvent> _events;
    private readonly string _category;

    public RecordingLogger() => (_events, _category) = ([], "");

    private RecordingLogger(RecordingLogger root, string category) => (_events, _category) = (root._events, category);

    public IReadOnlyList<LoggedEvent> Events => [.. _events];

    /// <summary>Each event's level, name, text and exception.</summary>
    public IReadOnlyList<string> Lines =>
        [.. _events.Select(e => $"{e.Level} {e.Id.Name}: {e.Text}{(e.Exception is null ? "" : " ")}{e.Exception}")];

    public ILogger CreateLogger(string categoryName) => new RecordingLogger(this, categoryName);

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("It only records.");

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        _events.Enqueue(new LoggedEvent(
            _category, logLevel, eventId, formatter(state, exception), exception,
            new Dictionary<string, object?>(state as IEnumerable<KeyValuePair<string, object?>> ?? [])));

    public void Dispose()
    {
        // The events stay readable after their host is gone.
    }
}

/// <summary>An event that was logged.</summary>
public sealed record LoggedEvent(
    string Category, LogLevel Level, EventId Id, string Text, Exception? Exception,
    IReadOnlyDictionary<string, object?> Fields);
