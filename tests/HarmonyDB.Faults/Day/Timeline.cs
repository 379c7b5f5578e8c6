using System.Diagnostics;
using HarmonyDB.Faults.Day.Shop;

namespace HarmonyDB.Faults.Day;

/// <summary>Assigns calls to the operations, checks their <see cref="Limits"/>, and prints problems.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="output">Where it prints.</param>
/// <param name="now">The nodes' clock: <see cref="Stopwatch.GetTimestamp"/>.</param>
internal sealed class Timeline(TextWriter output, Func<long> now)
{
    public const double PlannedTargetSeconds = 2;
    public const double CrashTargetSeconds = 3;

    private const int EventsBeforeCall = 4;

    // A node reports a change of its role or health with its next status.
    private static readonly TimeSpan StatusDelay = TimeSpan.FromSeconds(1.5);

    private readonly Lock _lock = new();
    private readonly List<Phase> _phases = [new("start", PhaseKind.Planned, null, now())];
    private readonly Dictionary<(string Node, long Id), CallBegan> _open = [];
    private readonly Dictionary<string, int> _succeeded = [];
    private readonly List<string> _problems = [];
    private readonly List<(long At, string Text)> _events = [];
    private readonly Dictionary<PhaseKind, EndedCall> _longest = [];

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(Phases[0].Began, now());

    public Phase[] Phases => Copy(_phases);

    /// <summary>What fails the run.</summary>
    public string[] Problems => Copy(_problems);

    /// <summary>The calls and requests in flight.</summary>
    public CallBegan[] OpenCalls => Copy(_open.Values);

    /// <summary>How many of a node's database calls have succeeded.</summary>
    public int Succeeded(string node)
    {
        lock (_lock)
        {
            return _succeeded.GetValueOrDefault(node);
        }
    }

    public void Begin(string name, PhaseKind kind, string? victim = null)
    {
        lock (_lock)
        {
            _phases.Add(new Phase(name, kind, victim, now()));
            Note($"{name} begins");
        }
    }

    public void CountHandover()
    {
        lock (_lock)
        {
            _phases[^1] = _phases[^1] with { Handovers = _phases[^1].Handovers + 1 };
        }
    }

    /// <summary>Records an event that may explain a slow call.</summary>
    public void Note(string text)
    {
        lock (_lock)
        {
            _events.Add((now(), text));
        }
    }

    public void Print(string text) => output.WriteLine(Stamped(text));

    /// <summary>Records a step of an operation, and prints it.</summary>
    public void Say(string text)
    {
        Note(text);
        Print(text);
    }

    /// <summary>
    /// A line about the longest database call in operations of one kind, and one for each event around it, with the
    /// seconds since the call began. Empty if there was no call.
    /// </summary>
    public string[] ExplainLongestCall(PhaseKind kind)
    {
        lock (_lock)
        {
            if (!_longest.TryGetValue(kind, out EndedCall? call))
            {
                return [];
            }

            var events = _events.Select(e => (Offset: Stopwatch.GetElapsedTime(call.Began.At, e.At), e.Text)).ToArray();
            var before = events.Where(e => e.Offset < TimeSpan.Zero).TakeLast(EventsBeforeCall);
            var during = events.Where(e => e.Offset >= TimeSpan.Zero && e.Offset <= call.Duration + StatusDelay);
            TimeSpan began = Stopwatch.GetElapsedTime(_phases[0].Began, call.Began.At);
            return
            [
                $"'{call.Began.Name}' on {call.Node} in {call.Operation}, at {began.TotalSeconds:F0} s, took "
                    + $"{call.Duration.TotalSeconds:F2} s, with {call.End.GcPause.TotalSeconds:F2} s of GC pauses",
                .. before.Concat(during).Select(e => $"{e.Offset.TotalSeconds,6:+0.00;-0.00} s: {e.Text}"),
            ];
        }
    }

    public void Fail(string text)
    {
        lock (_lock)
        {
            _problems.Add(Stamped(text));
            Print($"PROBLEM: {text}");
        }
    }

    public void Add(string node, CallBegan call)
    {
        lock (_lock)
        {
            _open[(node, call.Id)] = call;
        }
    }

    public void Add(string node, CallEnded end)
    {
        lock (_lock)
        {
            // An overdue call has been counted already.
            if (_open.Remove((node, end.Id), out CallBegan? call))
            {
                _succeeded[node] = Succeeded(node) + (!call.IsRequest && end.Error is null ? 1 : 0);
                Check(node, call, end);
            }
        }
    }

    /// <summary>Counts the calls that a process left open as failed.</summary>
    public void NodeEnded(string node) => FailOpenCalls((owner, _) => owner == node, "Its process ended first.");

    public void FailOverdueCalls() => FailOpenCalls(
        (_, call) => Stopwatch.GetElapsedTime(call.At, now()).TotalSeconds > Limits.AnyCallSeconds,
        "It has not ended.");

    private void FailOpenCalls(Func<string, CallBegan, bool> condition, string error)
    {
        lock (_lock)
        {
            foreach ((string node, long id) in _open.Keys.Where(key => condition(key.Node, _open[key])).ToArray())
            {
                Add(node, new CallEnded(id, now(), error));
            }
        }
    }

    private void Check(string node, CallBegan call, CallEnded end)
    {
        double seconds = Stopwatch.GetElapsedTime(call.At, end.At).TotalSeconds;
        int index = PhaseOf(call.At, end.At);
        Phase phase = _phases[index];
        bool isVictim = phase.Victim == node;
        Tally added = isVictim ? default : new Tally(1, end.Error is null ? 0 : 1, seconds);
        Tally tally = (call.IsRequest ? phase.Requests : phase.Calls).Plus(added);
        _phases[index] = call.IsRequest ? phase with { Requests = tally } : phase with { Calls = tally };
        if (!isVictim && !call.IsRequest)
        {
            KeepIfLongest(phase.Kind, new EndedCall(node, phase.Name, call, end));
        }

        Limits limits = Limits.Of(phase);
        int maxSeconds = isVictim ? Limits.AnyCallSeconds : limits.CallSeconds;
        int maxFailed = call.IsRequest ? limits.FailedRequests : limits.FailedCalls;
        string text = $"{node}: '{call.Name}' in {phase.Name} took {seconds:F2} s. {end.Error}";
        if (seconds > maxSeconds)
        {
            Fail($"A call took over {maxSeconds} s. {text}");
        }
        else if (added.Failed > 0 && tally.Failed == maxFailed + 1)
        {
            Fail($"More than {maxFailed} {(call.IsRequest ? "requests" : "calls")} failed. {text}");
        }
        else if (call.IsRequest
            ? added.Failed > 0 && phase.Kind < PhaseKind.Crash
            : added.Failed > 0 || (added.LongestSeconds > PlannedTargetSeconds && phase.Kind < PhaseKind.Fault))
        {
            Print(text);
        }
    }

    private void KeepIfLongest(PhaseKind kind, EndedCall call)
    {
        if (!_longest.TryGetValue(kind, out EndedCall? longest) || call.Duration > longest.Duration)
        {
            _longest[kind] = call;
        }
    }

    // A call belongs to the most disturbing operation that it overlaps, and to the first of several such.
    private int PhaseOf(long began, long ended)
    {
        int first = _phases.FindLastIndex(phase => phase.Began <= began);
        int last = _phases.FindLastIndex(phase => phase.Began <= ended);
        return Enumerable.Range(first, last - first + 1).MaxBy(index => _phases[index].Kind);
    }

    private string Stamped(string text) =>
        $"  [{DateTime.Now:HH:mm:ss.f}] {Elapsed.TotalSeconds,4:F0} s, {Phases[^1].Name}: {text}";

    private T[] Copy<T>(IEnumerable<T> items)
    {
        lock (_lock)
        {
            return [.. items];
        }
    }

    private sealed record EndedCall(string Node, string Operation, CallBegan Began, CallEnded End)
    {
        public TimeSpan Duration => Stopwatch.GetElapsedTime(Began.At, End.At);
    }
}
