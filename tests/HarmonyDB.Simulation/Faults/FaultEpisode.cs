namespace HarmonyDB.Simulation;

/// <summary>A misfortune that lasts.</summary>
/// <param name="number">Orders those of the same time.</param>
/// <param name="mend">Reverts the faults that it left.</param>
/// <param name="step">What it does next, or that it is over.</param>
internal sealed class FaultEpisode(int number, Action mend, Action step)
{
    /// <summary>Orders those of the same time.</summary>
    public int Number => number;

    /// <summary>Reverts the faults that it left.</summary>
    public void Mend() => mend();

    /// <summary>Takes the next step.</summary>
    public void Step() => step();
}
