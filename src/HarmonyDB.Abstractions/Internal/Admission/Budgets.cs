using System.Globalization;

namespace HarmonyDB.Client;

/// <summary>The table of admission's budgets, as the manual's page on overload states them. Thread-safe.</summary>
internal static class Budgets
{
    /// <summary>The runtime option that sets the size of <see cref="Process"/>, in bytes.</summary>
    public const string Option = "HarmonyDB.MemoryBudget";

    /// <summary>The size from which a write counts as large.</summary>
    public const int LargeBytes = 32 << 10;

    /// <summary>The memory of a call in the backlog beside its data: its tasks, and small reads.</summary>
    public const int CallBytes = 3 << 10;

    /// <summary>The smallest window of a node's writes in flight.</summary>
    public const int MinNodeWindow = 1 << 20;

    /// <summary>A command costs the cluster about as much as this many more bytes.</summary>
    public const int CommandWeight = 512;

    /// <summary>The smallest window of a network client's writes in flight.</summary>
    public const int MinClientWindow = 4 << 20;

    /// <summary>The largest. It has fewer calls than a server accepts by default.</summary>
    public const int MaxClientWindow = 24 << 20;

    /// <summary>The least that a network call takes of that window.</summary>
    public const int ClientCallWeight = 4 << 10;

    /// <summary>The smallest window of the reads of one <c>HarmonyCollections</c>' transactions.</summary>
    public const int MinTransactionReads = 1024;

    /// <summary>The largest.</summary>
    public const int MaxTransactionReads = 4096;

    /// <summary>The unsaved snapshots that a snapshot store keeps in memory. Further ones wait in a file.</summary>
    public const int SnapshotBytes = 64 << 20;

    /// <summary>The snapshots that it reads back from that file at a time.</summary>
    public const int ReadBackBytes = 16 << 20;

    /// <summary>The large events and snapshots that a server holds for its callers.</summary>
    public const int TransferBytes = 256 << 20;

    /// <summary>The large watch responses that wait for a server's callers.</summary>
    public const int WatchResponseBytes = 128 << 20;

    private const string Remedy = $"the runtime option {Option}, by default four fifths of the heap's limit";

    /// <summary>All that waits in this process. Every other memory budget is a part of it.</summary>
    /// <remarks>The default refuses only what would about exhaust the heap. A tighter bound is an option.</remarks>
    public static MemoryBudget Process { get; } =
        new(Parse(AppContext.GetData(Option)) ?? (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 5 * 4), Remedy);

    /// <summary>The writes that wait beyond a node's own limits: those with a ticket, and a network client's.</summary>
    public static MemoryBudget Backlog { get; } = Process.Part(Process.MaxBytes / 8 * 7, $"seven eighths of {Remedy}");

    /// <summary>What running transactions have read. It refuses nothing: their reads wait for room.</summary>
    public static MemoryBudget ReadSets { get; } = Process.Part(Process.MaxBytes / 3 * 2);

    /// <summary>The pages of queries that wait for their readers.</summary>
    public static MemoryBudget QueryPages { get; } = Sixth();

    /// <summary>Watches' events, responses and unfinished requests. Each kind is bounded by its own setting.</summary>
    public static MemoryBudget Buffers { get; } = Sixth();

    /// <summary>The parts of long reads. It refuses nothing: without room, parts are small.</summary>
    public static MemoryBudget ReadAhead { get; } = new(Process.MaxBytes / 8);

    /// <summary>What is wrong with <see cref="Option"/>, which is ignored then; null if nothing is.</summary>
    public static string? OptionProblem { get; } = AppContext.GetData(Option) is { } option && Parse(option) is null
        ? $"The runtime option {Option} is \"{option}\". Set it to a number of bytes, at least 1048576."
        : null;

    // Outside the process's budget.
    private static MemoryBudget Reserve { get; } = new(Process.MaxBytes / 16, Remedy);

    /// <summary>A new part of the process's budget, of at most a sixth.</summary>
    public static MemoryBudget Sixth(long maxBytes = long.MaxValue) =>
        Process.Part(Math.Min(maxBytes, Process.MaxBytes / 6), $"a sixth of {Remedy}");

    /// <summary>The budget for a read or a delete, which a full backlog must not keep out.</summary>
    public static MemoryBudget BacklogOrReserve(long bytes) => Backlog.Check(bytes) is null ? Backlog : Reserve;

    private static long? Parse(object? option) =>
        long.TryParse($"{option}", CultureInfo.InvariantCulture, out long bytes) && bytes >= 1 << 20 ? bytes : null;
}
