namespace HarmonyDB.Collections;

/// <summary>
/// How many positions a shared commit leaves to the journal's other writers, if it must fix those of its own events in
/// advance. It is 0 while there are none. Pure.
/// </summary>
internal sealed class PositionMargin
{
    // The commits of two processes take each other's margins for events, and would drive them up without end.
    private const int MaxPositions = 256;

    public long Positions { get; private set; }

    /// <param name="lacking">How many more positions the last commit would have needed.</param>
    public void Widen(long lacking) => Positions = Math.Min((2 * (Positions + lacking)) + 8, MaxPositions);

    public void Narrow() => Positions = Positions * 63 / 64;
}
