using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;

namespace HarmonyDB.Faults.Day;

internal enum PhaseKind
{
    /// <summary>A planned operation, or the time between two operations. No call may fail.</summary>
    Planned,

    /// <summary>One node is killed, frozen or cut off.</summary>
    Crash,

    /// <summary>Any other fault.</summary>
    Fault,
}

/// <summary>Counts calls.</summary>
internal readonly record struct Tally(int Count, int Failed, double LongestSeconds)
{
    public static Tally Sum(IEnumerable<Tally> tallies) => tallies.Aggregate(default(Tally), (a, b) => a.Plus(b));

    public Tally Plus(Tally other) =>
        new(Count + other.Count, Failed + other.Failed, Math.Max(LongestSeconds, other.LongestSeconds));

    public override string ToString() => $"{Count,6}, {Failed,3} failed, longest {LongestSeconds,5:F2} s";
}

/// <summary>One operation, until the next begins. Its tallies leave out the victim.</summary>
internal sealed record Phase(string Name, PhaseKind Kind, string? Victim, long Began)
{
    public Tally Calls { get; init; }

    public Tally Requests { get; init; }
}

/// <summary>Assigns calls and problems to the operations, and prints them as they happen. Thread-safe.</summary>
internal sealed class Timeline(TextWriter output)
{
    public const double PlannedTargetSeconds = 2;
    public const double CrashTargetSeconds = 3;

    private readonly Lock _lock = new();
    private readonly List<Phase> _phases = [new("start", PhaseKind.Planned, null, Stopwatch.GetTimestamp())];
    private readonly List<string> _problems = [];
    private readonly Stopwatch _time = Stopwatch.StartNew();

    public TimeSpan Elapsed => _time.Elapsed;

    public Phase[] Phases => Copy(_phases);

    /// <summary>What fails the run.</summary>
    public string[] Problems => Copy(_problems);

    public void Begin(string name, PhaseKind kind, string? victim = null)
    {
        lock (_lock)
        {
            _phases.Add(new Phase(name, kind, victim, Stopwatch.GetTimestamp()));
        }
    }

    public void Say(string text) => output.WriteLine(Stamped(text));

    public void Fail(string text)
    {
        lock (_lock)
        {
            _problems.Add(Stamped(text));
            Say($"PROBLEM: {text}");
        }
    }

    public void Add(string node, CallEnded call)
    {
        double seconds = Stopwatch.GetElapsedTime(call.Began, call.Ended).TotalSeconds;
        var tally = new Tally(1, call.Error is null ? 0 : 1, seconds);
        lock (_lock)
        {
            int index = PhaseOf(call);
            Phase phase = _phases[index];
            if (phase.Victim == node)
            {
                return;
            }

            _phases[index] = call.IsRequest
                ? phase with { Requests = phase.Requests.Plus(tally) }
                : phase with { Calls = phase.Calls.Plus(tally) };
            string text = $"{node}: '{call.Name}' in {phase.Name} took {seconds:F2} s. {call.Error}";
            bool isNotable = call.Error is not null || seconds > PlannedTargetSeconds;
            if (phase.Kind == PhaseKind.Planned && call is { IsRequest: false, Error: not null })
            {
                Fail(text);
            }
            else if (isNotable && (phase.Kind, call.IsRequest) is (PhaseKind.Planned, _) or (PhaseKind.Crash, false))
            {
                Say(text);
            }
        }
    }

    // A call belongs to the first fault that it overlaps, and otherwise to the operation in which it began.
    private int PhaseOf(CallEnded call)
    {
        int first = _phases.FindLastIndex(phase => phase.Began <= call.Began);
        int fault = _phases.FindIndex(first, phase => phase.Kind != PhaseKind.Planned && phase.Began <= call.Ended);
        return fault < 0 ? first : fault;
    }

    private string Stamped(string text) =>
        $"  [{DateTime.Now:HH:mm:ss.f}] {Elapsed.TotalSeconds,4:F0} s, {Phases[^1].Name}: {text}";

    private T[] Copy<T>(List<T> list)
    {
        lock (_lock)
        {
            return [.. list];
        }
    }
}
