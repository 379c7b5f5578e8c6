namespace HarmonyDB.Collections;

/// <summary>
/// Keeps a claimer from racing with those of other processes, since a lost claim is replicated like any other.
/// For one caller at a time.
/// </summary>
internal sealed class ClaimContention
{
    private const int Spread = 8;
    private const int MaxChoices = 256;
    private const int ContendedRounds = 32;
    private const int MaxPauseRoundTrips = 6;
    private const double MinRoundTripMilliseconds = 2;
    private const double MaxRoundTripMilliseconds = 100;

    private int _roundsLeft;

    /// <summary>Whether it has lately lost a race, and so chooses its items at random.</summary>
    public bool IsContended => _roundsLeft > 0;

    /// <summary>How long it leaves due items to the others. This lasts until its next claim.</summary>
    public TimeSpan Pause { get; private set; }

    /// <summary>How long a claimer that has lost to this one may take to claim, if it is twice as far away.</summary>
    public TimeSpan RivalsDelay { get; private set; }

    /// <summary>How many items it reads in order to choose some.</summary>
    public int Choices(int wanted) => IsContended ? Math.Min(MaxChoices, wanted * Spread) : wanted;

    public void Record(int planned, int won, TimeSpan roundTrip)
    {
        double lost = (double)(planned - won) / planned;
        double unit = Math.Clamp(roundTrip.TotalMilliseconds, MinRoundTripMilliseconds, MaxRoundTripMilliseconds);
        _roundsLeft = won < planned ? ContendedRounds : Math.Max(0, _roundsLeft - 1);

        // After a total loss, two round trips show the winner's next claim. The random rest separates the losers.
        Pause = TimeSpan.FromMilliseconds(lost * unit * (2 + ((MaxPauseRoundTrips - 2) * Random.Shared.NextDouble())));
        RivalsDelay = TimeSpan.FromMilliseconds(2 * unit * (MaxPauseRoundTrips + 1));
    }
}
