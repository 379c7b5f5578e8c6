using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Partitions;

/// <summary>A way to cut the network of a cluster.</summary>
/// <param name="Name">A description, for the run's output.</param>
/// <param name="Lonely">The nodes, by position, that reach no majority.</param>
/// <param name="Make">Cuts it.</param>
internal sealed record Cut(string Name, IReadOnlyList<int> Lonely, Action<NetworkNamespaces> Make)
{
    private const int OneWayPercent = 20;
    private const int LinkDownPercent = 20;
    private const int AllAlonePercent = 10;

    /// <summary>Draws one.</summary>
    /// <param name="random">Decides.</param>
    /// <param name="members">The positions of the nodes that are members.</param>
    /// <param name="leader">
    /// The position of the leader, which is cut off more often than not; null when there is no leader.
    /// </param>
    public static Cut Draw(Random random, IReadOnlyList<int> members, int? leader)
    {
        int[] order = [.. members];
        random.Shuffle(order);
        if (leader is { } first && random.Next(3) > 0)
        {
            (order[0], order[Array.IndexOf(order, first)]) = (first, order[0]);
        }

        var victim = order[0];
        var dice = random.Next(100);
        switch (dice)
        {
            case < AllAlonePercent:
                return new Cut("everybody is alone", order, network => network.Partition());
            case < AllAlonePercent + LinkDownPercent:
                return new Cut($"the link of n{victim + 1} is down", [victim], network => network.TakeLinkDown(victim));
            case < AllAlonePercent + LinkDownPercent + OneWayPercent:
                var speaks = random.Next(2) == 0;
                return new Cut($"n{victim + 1} is {(speaks ? "not heard" : "deaf")}", [victim], network =>
                    CutOneWay(network, victim, speaks));
            default:
                // As many as there can be without a majority, or fewer.
                int[] lonely = [.. order.Take(random.Next(1, ((order.Length - 1) / 2) + 1))];
                return new Cut($"{string.Join(", ", lonely.Select(n => $"n{n + 1}"))} on one side", lonely, network =>
                    network.Partition(lonely, [.. order.Except(lonely)]));
        }
    }

    private static void CutOneWay(NetworkNamespaces network, int victim, bool outwards)
    {
        foreach (var other in Enumerable.Range(0, network.Count).Where(n => n != victim))
        {
            network.CutOneWay(outwards ? victim : other, outwards ? other : victim);
        }
    }
}
