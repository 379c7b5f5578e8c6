using HarmonyDB.Collections;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Persistence;

namespace HarmonyDB.Faults.Connected;

/// <summary>Counts the events of each entity. It is adopted under load, and must count each event once.</summary>
internal sealed class CountingRule() : JournalRule(RuleName, Prefix)
{
    /// <summary>The command on which an application adopts the rule.</summary>
    public const string Adopt = "adopt";

    private const string RuleName = "counts";
    private const string Prefix = "e";

    private static readonly DictionaryDefinition<string, long> Counts = new("ruled-counts");

    public static async Task AdoptAsync(HarmonyEvents events)
    {
        await events.AdoptAsync(RuleName);
        JournalNode.Report("adopted");
    }

    public static async Task ReportAsync(HarmonyCollections collections) =>
        JournalNode.Report($"ruled {await collections.Open(Counts).ScanAsync().Select(e => e.Value).SumAsync()}");

    public static IEnumerable<string> Violations(JournalHistory history)
    {
        string counted = history.Of("ruled")[0][0];
        int stored = history.Of("event").Count(report => report[1].StartsWith(Prefix, StringComparison.Ordinal));
        return counted == $"{stored}" ? [] : [$"The rule has counted {counted} of {stored} events."];
    }

    public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token)
    {
        (_, long count) = await scope.Open(Counts).TryGetAsync(e.Stream, token);
        await scope.Open(Counts).SetAsync(e.Stream, count + 1, null, token);
    }
}
