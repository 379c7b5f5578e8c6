using System.Diagnostics;
using Akka.Actor;
using HarmonyDB.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Persistence;

/// <summary>Judges a node's rules. They are never worse than degraded, since a restart would not help.</summary>
internal static class RuleHealth
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan FailureMemory = TimeSpan.FromMinutes(15);

    public static async Task<HealthCheckResult> CheckAsync(ActorSystem system, CancellationToken token)
    {
        BackgroundWork.Begin();
        List<string> problems = [];
        foreach (RuleSet rules in RuleSet.AllOf(system).Where(rules => rules.All.Count > 0))
        {
            problems.AddRange(rules.All.Select(rule => rule.LastFailure).OfType<RuleFailure>()
                .Where(failure => Stopwatch.GetElapsedTime(failure.Timestamp) < FailureMemory)
                .Select(failure => failure.Message));
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
            limit.CancelAfter(Timeout);
            try
            {
                IReadOnlyList<JournalRuleStatus> stored =
                    await rules.Streams.ListRulesAsync(limit.Token).ConfigureAwait(false);
                problems.AddRange(rules.All
                    .Select(rule => ProblemOf(rule, stored.FirstOrDefault(s => s.Name == rule.Rule.Name), rules))
                    .OfType<string>());
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                token.ThrowIfCancellationRequested();
                problems.Add($"The rules cannot be read: {e.Message}");
            }
        }

        return problems is []
            ? HealthCheckResult.Healthy("All rules are enforced.")
            : HealthCheckResult.Degraded(string.Join('\n', problems));
    }

    private static string? ProblemOf(LocalRule rule, JournalRuleStatus? stored, RuleSet rules)
    {
        string name = rule.Rule.Name;
        if (stored is { State: JournalRuleState.Imported })
        {
            return RuleLayout.Error(RuleProblem.Imported, name, rules.Store.JournalName).Message;
        }

        if (stored is not { State: JournalRuleState.Active })
        {
            return rule.IsPending
                ? $"The rule \"{name}\" is pending, so writes skip it. Call HarmonyEvents.AdoptAsync."
                : RuleLayout.Error(RuleProblem.NotActive, name, rules.Store.JournalName).Message;
        }

        try
        {
            rule.ThrowIfIncompatible(stored, rules.Store.JournalName);
            return null;
        }
        catch (JournalRuleException e)
        {
            return e.Message;
        }
    }
}
