namespace HarmonyDB.Benchmarks.Cost;

/// <summary>A row of the benchmark <c>cost</c>.</summary>
/// <param name="Loads">For each member, the leader first, its load as <see cref="WriteLoads"/> names it.</param>
/// <param name="IsDelayed">Whether it runs on the delayed links and disks of <c>links</c>.</param>
internal sealed record WriteKind(string Name, string[] Loads, bool IsDelayed = false)
{
    private static readonly int[] Callers = [1, 2, 4, 8, 16];

    public static WriteKind[] All { get; } =
    [
        .. Puts("put", isDelayed: false),
        new("txn-1", ["txn 1", "idle", "idle"]),
        new("txn-16", ["txn 16", "idle", "idle"]),
        new("bulk-3n", ["bulk", "idle", "idle"]),
        new("event-1-leader", ["event 1", "idle", "idle"]),
        new("event-1-follower", ["idle", "event 1", "idle"]),
        new("event-1000", ["event 334", "event 333", "event 333"]),
        new("projected-leader", ["project", "idle", "deposit"]),
        new("projected-follower", ["idle", "project", "deposit"]),
        new("event-100k", ["random-event 33334 334", "random-event 33333 333", "random-event 33333 333"]),
        new("bulk-1n", ["bulk"]),
        .. Puts("links", isDelayed: true),
    ];

    /// <summary>Whether a round loads a number of entries into a new database, instead of writing for a time.</summary>
    public bool IsBulk => Loads[0] == "bulk";

    private static WriteKind[] Puts(string name, bool isDelayed) =>
    [
        .. Callers.Select(n => new WriteKind($"{name}-leader-{n}", [$"put {n}", "idle", "idle"], isDelayed)),
        .. Callers.Select(n => new WriteKind($"{name}-follower-{n}", ["idle", $"put {n}", "idle"], isDelayed)),
    ];
}
