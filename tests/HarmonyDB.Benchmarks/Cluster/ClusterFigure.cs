using System.Globalization;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>A performance target for a cluster. Ratios are HarmonyDB over etcd in the same run.</summary>
/// <param name="Name">What <c>--only</c> takes.</param>
/// <param name="Verb">The benchmark that measures it.</param>
/// <param name="Meaning">What is measured.</param>
/// <param name="Limit">What it must reach.</param>
/// <param name="IsCeiling">Whether it must not exceed the limit, rather than reach it.</param>
internal sealed record ClusterFigure(string Name, string Verb, string Meaning, double Limit, bool IsCeiling = false)
{
    /// <summary>All figures, in the order of the table.</summary>
    public static IReadOnlyList<ClusterFigure> All { get; } =
    [
        new(
            "get-1-p50",
            "clients",
            "median latency of one Go caller's linearizable gets, over etcd's",
            0.8,
            IsCeiling: true),
        new("put-1-p50", "clients", "the same for puts", 0.95, IsCeiling: true),
        new("put-16-rate", "clients", "puts per second of 16 Go callers, over etcd's", 1.5),
        new("put-500-cpu", "clients", "server CPU for a put with 500 Go callers, over etcd's", 0.37, IsCeiling: true),
        new("cas-500-cpu", "clients", "the same for a compare-and-put transaction", 0.15, IsCeiling: true),
        new("get-500-cpu", "clients", "the same for a linearizable get", 0.17, IsCeiling: true),
        new("idle-cpu", "clients", "CPU of an idle cluster, over etcd's", 1.5, IsCeiling: true),
        new("put-1000", "requests", "puts per second, 1,000 in flight, over etcd's", 2.5),
        new("put-cpu", "requests", "the same per processor second of all servers", 3.0),
        new("range-lin", "requests", "linearizable gets per second, 1,000 in flight, over etcd's", 2.5),
        new("range-lin-cpu", "requests", "the same per processor second of all servers", 4.0),
        new("range-ser-cpu", "requests", "serializable gets per processor second, over etcd's", 4.0),
        new(
            "mixed-p99", "requests", "99th percentile of puts and gets at 70 % of etcd's peak, over etcd's", 0.5,
            IsCeiling: true),
        new("embedded-lease-read", "embedded", "reads per second by the leader's lease", 1_000_000),
        new("watch-fanout", "watch-fanout", "events per second that reach their watchers", 200_000),
        new("rss", "memory", "MiB of private memory of a node after a load", 150, IsCeiling: true),
        new("overload", "overload", "puts that get through an overload, over the peak", 0.8),
        new("bulk-elections", "bulk-elections", "elections during a bulk load and a snapshot", 0, IsCeiling: true),
    ];

    /// <summary>The limit as text.</summary>
    public string LimitText => string.Create(CultureInfo.InvariantCulture, $"{(IsCeiling ? "<=" : ">=")} {Limit}");

    /// <summary>Whether an item of <c>--only</c> names a figure, or its prefix up to a hyphen.</summary>
    /// <remarks>The first word of the figure's name may be left out.</remarks>
    public static bool Selects(string part, string figure) =>
        $"{figure}-".StartsWith($"{part}-", StringComparison.Ordinal)
        || $"{figure.Split('-', 2)[^1]}-".StartsWith($"{part}-", StringComparison.Ordinal);

    /// <summary>Checks that each item of <c>--only</c> selects a figure.</summary>
    /// <exception cref="FormatException">One does not.</exception>
    public static void CheckSelection(string[] only, ClusterFigure[] figures)
    {
        if (only.FirstOrDefault(part => !figures.Any(figure => Selects(part, figure.Name))) is { } unknown)
        {
            throw new FormatException(
                $"'--only {unknown}': the figures are {string.Join(", ", figures.Select(figure => figure.Name))}.");
        }
    }

    /// <summary>Whether a value satisfies the limit.</summary>
    public bool IsReached(double value) => IsCeiling ? value <= Limit : value >= Limit;

    /// <summary>Prints figures, and a line for each that misses its limit.</summary>
    /// <param name="figures">What was measured.</param>
    /// <param name="check">Whether a missed limit is a failure.</param>
    /// <param name="targets">The limits; null for <see cref="All"/>.</param>
    /// <returns>The exit code.</returns>
    public static int Report(Figures figures, bool check, IEnumerable<ClusterFigure>? targets = null)
    {
        figures.Print(Console.Out);
        var missed = (targets ?? All)
            .Where(figure => figures.Find(figure.Name) is { } value && !figure.IsReached(value))
            .ToList();
        missed.ForEach(
            figure => Console.WriteLine($"missed: {figure.Name} must be {figure.LimitText}: {figure.Meaning}"));
        return check && missed.Count > 0 ? 1 : 0;
    }
}
