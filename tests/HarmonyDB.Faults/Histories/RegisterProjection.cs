using System.Globalization;
using HarmonyDB.Simulation;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// The calls on single keys as operations on registers, for the search of <see cref="LinearizabilityChecker"/>, which
/// knows nothing of revisions: a second opinion, that does not take the servers' word for the order. A transaction that
/// compares is a write that saw what it compares with; one whose comparison does not hold is a read. Comparisons name
/// revisions; the value that goes with one is the one that a client received for it.
/// </summary>
internal static class RegisterProjection
{
    /// <summary>Judges each register.</summary>
    /// <param name="calls">All calls.</param>
    /// <param name="keys">The registers.</param>
    /// <param name="hint">
    /// Which revision a call made, 0 if it is not known; decides how long the search takes, never what it finds.
    /// </param>
    public static IReadOnlyList<string> Judge(
        IReadOnlyList<RecordedCall> calls, IEnumerable<string> keys, Func<RecordedCall, long> hint)
    {
        var problems = new List<string>();
        foreach (var key in keys)
        {
            var operations = Operations(calls, key, hint);
            var result = LinearizabilityChecker.Check(operations);
            if (result != LinearizabilityResult.Linearizable)
            {
                problems.Add(string.Create(
                    CultureInfo.InvariantCulture, $"register {key}, {operations.Count} operations: {result}"));
            }
        }

        return problems;
    }

    private static List<RegisterOperation> Operations(
        IReadOnlyList<RecordedCall> calls, string key, Func<RecordedCall, long> hint)
    {
        var valueAt = new Dictionary<long, long> { [0] = 0 };
        foreach (var seen in calls.SelectMany(c => c.Seen).Where(s => s.Key == key))
        {
            valueAt[seen.ModRevision] = CallValue.CallOf(seen.Value);
        }

        var operations = new List<RegisterOperation>();
        foreach (var call in calls.Where(
            c => c.Outcome != CallOutcome.Refused && c.AsOf == RecordedCall.Newest && !c.IsSerializable))
        {
            var puts = call.Puts.Any(p => p.Key == key);
            var isAnswered = call.Outcome == CallOutcome.Answered;
            if ((puts || call.Deletes.Contains(key)) && (!isAnswered || call.Succeeded))
            {
                var condition = call.Conditions.Where(c => c.Key == key)
                    .Select(c => (long?)valueAt[c.ModRevision])
                    .SingleOrDefault();
                operations.Add(Operation(
                    call, writes: true, puts ? call.Id : 0, condition ?? ClientOperation.SawNothing, 2 * hint(call)));
            }
            else if (isAnswered && call.Reads?.Contains(key) == true)
            {
                var saw = call.Seen.Where(s => s.Key == key).Select(s => CallValue.CallOf(s.Value)).SingleOrDefault();
                operations.Add(Operation(call, writes: false, 0, saw, (2 * call.Revision) + 1));
            }
        }

        return operations;
    }

    private static RegisterOperation Operation(RecordedCall call, bool writes, long value, long saw, long hint) => new()
    {
        Begin = call.Begin,
        End = call.End,
        Writes = writes,
        Value = value,
        Saw = saw,
        Hint = hint > 0 ? hint : RegisterOperation.NoHint,
    };
}
