using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Configuration;

namespace HarmonyDB.Persistence.Sql;

/// <summary>What a run prints. Ids and tags stay text in a terminal. Thread-safe.</summary>
/// <param name="given">Gets everything; null for the console.</param>
internal sealed class MoveOutput(TextWriter? given)
{
    private const int BarWidth = 20;
    private static readonly TimeSpan TerminalInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly bool _isTerminal = given is null && !Console.IsOutputRedirected;
    private readonly Lock _gate = new();
    private long _shownAt = Stopwatch.GetTimestamp();
    private int _progressLength;

    private TextWriter Out => given ?? Console.Out;

    /// <summary>A count with its noun, as in "1 event" and "1,200 events".</summary>
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    public static string Size(long bytes) => bytes < 1 << 20
        ? Count(bytes, "byte")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):N1} MiB");

    public void Line(string text) => Write(Out, text);

    public void Error(string text) => Write(given ?? Console.Error, $"error: {text}");

    /// <summary>Shows how far a step is: in place on a terminal, and every few seconds in a log.</summary>
    public void Progress(string step, long done, long total)
    {
        lock (_gate)
        {
            if (Stopwatch.GetElapsedTime(_shownAt) < (_isTerminal ? TerminalInterval : LogInterval))
            {
                return;
            }

            _shownAt = Stopwatch.GetTimestamp();
            int filled = (int)(BarWidth * Math.Min(done, total) / Math.Max(1, total));
            string text = string.Create(
                CultureInfo.InvariantCulture,
                $"  {step} [{new string('#', filled).PadRight(BarWidth, '.')}] {done:N0} of {total:N0}");
            if (_isTerminal)
            {
                Out.Write($"\r{text.PadRight(_progressLength)}");
                _progressLength = text.Length;
            }
            else
            {
                Out.WriteLine(text);
            }
        }
    }

    private void Write(TextWriter writer, string text)
    {
        lock (_gate)
        {
            if (_progressLength > 0)
            {
                Out.Write($"\r{new string(' ', _progressLength)}\r");
                _progressLength = 0;
            }

            writer.WriteLine(ConfigurationProblemException.Printable(text));
        }
    }
}
