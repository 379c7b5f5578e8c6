using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Tests.Telemetry;

/// <summary>Keeps what is logged: level, name of the event, text, and the fields of the last one.</summary>
internal sealed class RecordingLogger : ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    public IReadOnlyList<string> Lines => [.. _lines];

    public IReadOnlyDictionary<string, object?> LastFields { get; private set; } = new Dictionary<string, object?>();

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
        LastFields = new Dictionary<string, object?>((IEnumerable<KeyValuePair<string, object?>>)state!);
        _lines.Enqueue($"{logLevel} {eventId.Name}: {formatter(state, exception)}");
    }
}
