using System.Globalization;
using System.Text;

namespace HarmonyDB.Server.Metrics;

/// <summary>Builds a page in Prometheus' text format.</summary>
internal sealed class PrometheusText
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";
    public const string Counter = "counter";
    public const string Gauge = "gauge";
    public const string Histogram = "histogram";

    private readonly StringBuilder _text = new();

    /// <summary>Appends a label to a list of labels, which may be empty.</summary>
    public static string WithLabel(string labels, string name, object? value)
    {
        string escaped = $"{value}"
            .Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
        return $"{labels}{(labels.Length > 0 ? "," : "")}{name.Replace('.', '_')}=\"{escaped}\"";
    }

    /// <summary>Begins a metric family. All its samples must follow before the next one begins.</summary>
    public void Family(string name, string type, string? help) =>
        _text.Append(CultureInfo.InvariantCulture, $"# HELP {name} {help}\n# TYPE {name} {type}\n");

    public void Sample(string name, string labels, double value) => _text.Append(
        CultureInfo.InvariantCulture, $"{name}{(labels.Length > 0 ? $"{{{labels}}}" : "")} {value:R}\n");

    /// <summary>Writes a family with one sample and no labels.</summary>
    public void Single(string name, string type, string help, double value)
    {
        Family(name, type, help);
        Sample(name, "", value);
    }

    public override string ToString() => _text.ToString();
}
