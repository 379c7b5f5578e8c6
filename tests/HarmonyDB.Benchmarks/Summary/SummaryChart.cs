using System.Globalization;
using System.Security;

namespace HarmonyDB.Benchmarks.Summary;

/// <summary>Draws the performance page's summary as a chart: bars from 1 on a logarithmic scale.</summary>
internal sealed class SummaryChart
{
    private const int Width = 900;
    private const int Margin = 16;
    private const int PlotLeft = 372;
    private const int PlotRight = 695;
    private const int PlotTop = 84;
    private const int ColumnWidth = 63;
    private const int RowHeight = 22;
    private const int BarHeight = 5;
    private const string Ink = "#1f2328";
    private const string Muted = "#59636e";
    private const string Loss = "#b3261e";

    private static readonly (string Name, string Colour)[] Series =
        [("Sockets", "#0b62b8"), ("DotNetty", "#d98200"), ("With TLS", "#7fb8e6")];

    private readonly List<string> _lines = [];
    private readonly int _minExponent;
    private readonly int _maxExponent;

    private SummaryChart(SummaryRow[] rows)
    {
        double[] exponents =
            [-2, 2, .. rows.SelectMany(row => row.Ratios).OfType<decimal>().Select(ratio => Math.Log2((double)ratio))];
        _minExponent = (int)Math.Floor(exponents.Min());
        _maxExponent = (int)Math.Ceiling(exponents.Max());
        int height = PlotTop + (RowHeight * (rows.Length + rows.Count(row => row.Peer != ""))) + Margin;
        Add($"<svg xmlns='http://www.w3.org/2000/svg' width='{Width}' viewBox='0 0 {Width} {height}'");
        _lines.Add("  font-family='Helvetica, Arial, sans-serif' font-size='13'>");

        // With a background of its own, the chart does not depend on the page's theme.
        Add($"<rect width='{Width}' height='{height}' rx='8' fill='#ffffff' stroke='#d1d9e0'/>");
        DrawHeading();
        DrawScale(height - Margin);
        int top = PlotTop;
        foreach (SummaryRow row in rows)
        {
            if (row.Peer != "")
            {
                Box(1, top + 1, Width - 2, RowHeight - 2, "#eef1f4");
                Text(Margin, top, row.Peer, Ink, weight: "bold");
                top += RowHeight;
            }

            DrawRow(row, top);
            top += RowHeight;
        }

        _lines.Add("</svg>");
    }

    /// <summary>Returns the lines of an SVG file.</summary>
    public static List<string> Draw(SummaryRow[] rows) => new SummaryChart(rows)._lines;

    private static int ColumnRight(int column) => PlotRight + (ColumnWidth * (column + 1));

    private int X(double exponent) =>
        (int)Math.Round(double.Lerp(PlotLeft, PlotRight, (exponent - _minExponent) / (_maxExponent - _minExponent)));

    private void DrawHeading()
    {
        const int Top = PlotTop - RowHeight;
        Text(Margin, 10, $"HarmonyDB {Machine.Release}: times as fast", Ink, weight: "bold");
        Text(Margin, 28, $"{Machine.Description}. Logarithmic scale.", Muted);
        Text(X(0) - 6, Top - 18, "← slower", Loss, "end");
        Text(X(0) + 6, Top - 18, "faster →", Muted);
        foreach ((int i, (string name, string colour)) in Series.Index())
        {
            Box(ColumnRight(i) - 48, Top - BarHeight, 48, BarHeight, colour);
            Text(ColumnRight(i), Top, name, Ink, "end");
        }
    }

    private void DrawScale(int bottom)
    {
        Box(PlotLeft, PlotTop, X(0) - PlotLeft, bottom - PlotTop, "#fdf0ef");
        for (int exponent = _minExponent; exponent <= _maxExponent; exponent++)
        {
            Box(X(exponent), PlotTop, 1, bottom - PlotTop, exponent == 0 ? Ink : "#e1e5ea");
            string label = exponent < 0 ? $"1/{1 << -exponent}" : $"{1 << exponent}";
            Text(X(exponent), PlotTop - RowHeight, label, Muted, "middle");
        }
    }

    private void DrawRow(SummaryRow row, int top)
    {
        Text(Margin, top, row.Load, Ink);
        for (int i = 0; i < Series.Length; i++)
        {
            if (row.Ratios[i] is { } ratio)
            {
                int end = X(Math.Log2((double)ratio));
                int length = Math.Abs(end - X(0)) + 1;
                Box(Math.Min(end, X(0)), top + 3 + (i * BarHeight), length, BarHeight, Series[i].Colour);
                Text(ColumnRight(i), top, ratio.ToString(CultureInfo.InvariantCulture), ratio < 1 ? Loss : Ink, "end");
            }
        }
    }

    private void Box(int x, int y, int width, int height, string colour) =>
        Add($"<rect x='{x}' y='{y}' width='{width}' height='{height}' fill='{colour}'/>");

    private void Text(int x, int top, string text, string colour, string anchor = "start", string weight = "normal")
    {
        string style = $"fill='{colour}' text-anchor='{anchor}' font-weight='{weight}'";
        Add($"<text x='{x}' y='{top + 15}' {style}>{SecurityElement.Escape(text)}</text>");
    }

    private void Add(FormattableString line) => _lines.Add(FormattableString.Invariant(line));
}
