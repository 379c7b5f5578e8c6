using Microsoft.Extensions.Logging;

namespace HarmonyDB.Telemetry;

/// <summary>
/// A logger that swallows its own failures. The host's loggers propagate their providers' exceptions, and a full event
/// log must neither stop a node nor keep it from stopping gracefully.
/// </summary>
/// <param name="logger">Takes the events.</param>
internal sealed class ForgivingLogger(ILogger logger) : ILogger
{
    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => logger.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        try
        {
            logger.Log(logLevel, eventId, state, exception, formatter);
        }
        catch (Exception)
        {
            // There is nowhere left to report it.
        }
    }
}
