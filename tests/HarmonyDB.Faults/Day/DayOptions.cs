using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Day;

/// <summary>The command line of <c>day</c>.</summary>
/// <param name="Length">How long the operations repeat; zero for one short round.</param>
/// <param name="Only">The operations to run, in order; empty for all.</param>
internal sealed record DayOptions(
    TimeSpan Length, string[] Only, int StoreMebibytes, TimeSpan RoundTrip, TimeSpan FlushTime, int Seed)
{
    public bool IsLong => Length > TimeSpan.Zero;

    public static DayOptions Parse(Arguments arguments, int seed)
    {
        int minutes = arguments.Number("--minutes", 0, 5, 600);
        return new DayOptions(
            TimeSpan.FromMinutes(minutes),
            arguments.Text("--only", "").Split(',', StringSplitOptions.RemoveEmptyEntries),
            arguments.Number("--store-mib", minutes == 0 ? 16 : 1024, 8, 4096),
            TimeSpan.FromMilliseconds(arguments.Number("--round-trip-ms", 2, 0, 1000)),
            TimeSpan.FromMilliseconds(arguments.Number("--flush-ms", 2, 0, 1000)),
            seed);
    }
}
