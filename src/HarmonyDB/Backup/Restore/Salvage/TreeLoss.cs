namespace HarmonyDB.DataFolder;

/// <summary>What a salvage does about lost records. Each tree needs one, in <see cref="TreeShape"/>.</summary>
/// <param name="Report">Adds the tree's holes to the doubts. It is called only if there are any.</param>
internal sealed record TreeLoss(Action<Doubts, RangeSet> Report)
{
    /// <summary>Other trees have the same information, so nothing is lost.</summary>
    public static TreeLoss Derived { get; } = new((_, _) => { });

    /// <summary>
    /// <see cref="KeyspaceSalvage"/> or <see cref="StreamSalvage"/> finds out which keys, streams, leases, sessions or
    /// users the holes concern, and lists those.
    /// </summary>
    public static TreeLoss Traced { get; } = new((_, _) => { });

    public static TreeLoss Positions { get; } = new((doubts, _) => doubts.Positions = true);

    public static TreeLoss Uploads { get; } = new((doubts, _) => doubts.Uploads = true);

    public static TreeLoss Alarms { get; } = new((doubts, _) => doubts.Alarms = true);

    public static TreeLoss Repairs { get; } = new((doubts, holes) => holes.Ranges.ToList().ForEach(doubts.Repairs.Add));

    public static TreeLoss Rules { get; } = new((doubts, _) => doubts.Rules = true);
}
