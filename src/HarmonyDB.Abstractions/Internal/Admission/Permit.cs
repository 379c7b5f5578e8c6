using System.Runtime.CompilerServices;

namespace HarmonyDB.Client;

/// <summary>The right of some requests to be in flight together, for one attempt.</summary>
/// <param name="openLanes">A bit for each lane that it may take requests from.</param>
/// <param name="ahead">The load in flight before it.</param>
/// <param name="grantedAt">When it began.</param>
internal sealed class Permit(int openLanes, long ahead, TimeSpan grantedAt)
{
    private LaneWeights _weights;

    public long Ahead => ahead;

    public TimeSpan GrantedAt => grantedAt;

    /// <summary><see cref="Window.CompletedWeight"/> when it began.</summary>
    public long CompletedBefore { get; init; }

    /// <summary>The weight of its requests, also after its release.</summary>
    public long Weight { get; set; }

    /// <summary>What it holds of each lane.</summary>
    public Span<long> Held => _weights;

    public bool Opens(int lane) => (openLanes & (1 << lane)) != 0;

    [InlineArray((int)Lane.Upkeep)]
    private struct LaneWeights
    {
        private long _first;
    }
}
