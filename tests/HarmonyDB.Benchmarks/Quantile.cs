namespace HarmonyDB.Benchmarks;

/// <summary>What a few rounds of a measurement say together.</summary>
internal static class Quantile
{
    /// <summary>The value that a share of them, 0 to 1, does not exceed; between two values, in proportion.</summary>
    public static double Of(IEnumerable<double> values, double share)
    {
        double[] sorted = [.. values.Order()];
        var position = share * (sorted.Length - 1);
        var below = (int)position;
        return position == below ? sorted[below] : double.Lerp(sorted[below], sorted[below + 1], position - below);
    }

    /// <summary>The one in the middle.</summary>
    public static double Median(IEnumerable<double> values) => Of(values, 0.5);
}
