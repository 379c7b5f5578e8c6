namespace HarmonyDB.Benchmarks.Cost;

/// <summary>What all members did in one round. NaN stands for what was not measured.</summary>
/// <param name="Counts">The growth of each <see cref="Counter"/>.</param>
internal sealed record CostRound(
    double Writes, double Seconds, double MedianMilliseconds, double P99Milliseconds, double[] Counts, JitTime Jit)
{
    public double PerWrite(Counter counter) => Counts[(int)counter] / Writes;
}
