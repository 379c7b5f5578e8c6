using Akka.Event;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace HarmonyDB.Telemetry;

/// <summary>Writes log events to Akka's log as text, for a node in an application that has no other loggers.</summary>
internal sealed class AkkaLogger : ILogger
{
    private readonly ILoggingAdapter _log;

    /// <summary>Wraps a logging adapter.</summary>
    /// <param name="log">Takes the lines.</param>
    public AkkaLogger(ILoggingAdapter log)
    {
        _log = log;
    }

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => logLevel switch
    {
        LogLevel.Trace or LogLevel.Debug => _log.IsDebugEnabled,
        LogLevel.Information => _log.IsInfoEnabled,
        LogLevel.Warning => _log.IsWarningEnabled,
        LogLevel.Error or LogLevel.Critical => _log.IsErrorEnabled,
        _ => false,
    };

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel))
        {
            return;
        }

        // Akka.NET accepts a null exception, despite its annotations.
        string text = formatter(state, exception);
        switch (logLevel)
        {
            case LogLevel.Trace or LogLevel.Debug:
                _log.Debug(exception!, "{0}", text);
                break;
            case LogLevel.Information:
                _log.Info(exception!, "{0}", text);
                break;
            case LogLevel.Warning:
                _log.Warning(exception!, "{0}", text);
                break;
            default:
                _log.Error(exception!, "{0}", text);
                break;
        }
    }
}
