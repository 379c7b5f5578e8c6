using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Day;

/// <summary>Prints the calls of each operation, and the figures with their targets.</summary>
internal static class DayFigures
{
    public static void Print(Timeline timeline, Audit audit, int? downLogLines, double? memoryGrowth)
    {
        Phase[] phases = timeline.Phases;
        Console.WriteLine();
        foreach (IGrouping<string, Phase> same in phases.GroupBy(phase => phase.Name))
        {
            Console.WriteLine($"  {same.Count(),3} x {same.Key,-13} calls {Tally.Sum(same.Select(p => p.Calls))}; "
                + $"requests {Tally.Sum(same.Select(p => p.Requests))}");
        }

        PrintLongestCall(timeline, PhaseKind.Planned, "outside faults");
        PrintLongestCall(timeline, PhaseKind.Crash, "on the survivors of a crash");
        Console.WriteLine();
        ILookup<PhaseKind, Phase> byKind = phases.ToLookup(phase => phase.Kind);
        Tally planned = Tally.Sum(byKind[PhaseKind.Planned].Select(phase => phase.Calls));
        Tally requests = Tally.Sum(byKind[PhaseKind.Planned].Select(phase => phase.Requests));
        Tally crashes = Tally.Sum(byKind[PhaseKind.Crash].Select(phase => phase.Calls));
        Tally crashRequests = Tally.Sum(byKind[PhaseKind.Crash].Select(phase => phase.Requests));
        var figures = new Figures();
        Add("day-planned-failed", planned.Failed, "calls", 0);
        Add("day-planned-longest-s", planned.LongestSeconds, "s", Timeline.PlannedTargetSeconds);
        Add("day-crash-longest-s", crashes.Count > 0 ? crashes.LongestSeconds : null, "s", Timeline.CrashTargetSeconds);
        Add("day-down-log-lines", downLogLines, "lines/min", 10);
        Add("day-memory-growth", memoryGrowth, "ratio", 1.1);
        figures.Add("day-planned-calls", planned.Count, "calls");
        figures.Add("day-planned-requests", requests.Count, "requests");
        figures.Add("day-planned-requests-failed", requests.Failed, "requests");
        figures.Add("day-crash-failed", crashes.Failed, "calls");
        figures.Add("day-crash-requests", crashRequests.Count, "requests");
        figures.Add("day-crash-requests-failed", crashRequests.Failed, "requests");
        figures.Add("day-deposits", audit.Sent, "deposits");
        figures.Add("day-deposits-acknowledged", audit.Acknowledged, "deposits");
        figures.Print(Console.Out);

        void Add(string name, double? value, string unit, double target)
        {
            string verdict = value is null ? "not measured" : value <= target ? "met" : "MISSED";
            Console.WriteLine($"  {name}, at most {target}: {verdict}");
            if (value is { } measured)
            {
                figures.Add(name, measured, unit);
            }
        }
    }

    private static void PrintLongestCall(Timeline timeline, PhaseKind kind, string where)
    {
        if (timeline.ExplainLongestCall(kind) is [var call, .. var events])
        {
            Console.WriteLine($"\n  the longest call {where}: {call}");
            Array.ForEach(events, line => Console.WriteLine($"    {line}"));
        }
    }
}
