namespace HarmonyDB.Client;

/// <summary>Finds and changes the records of rules, without knowing any rule's code.</summary>
internal static class RuleChanges
{
    /// <summary>The record of a rule; null if there is none.</summary>
    public static async Task<JournalRuleStatus?> FindRuleAsync(
        this IOwnStreams streams, string name, CancellationToken token) =>
        (await streams.ListRulesAsync(token).ConfigureAwait(false)).FirstOrDefault(rule => rule.Name == name);

    /// <summary>Changes the record of a rule; false if it is not as expected.</summary>
    public static async Task<bool> TryUpdateAsync(
        this IOwnStreams streams, RuleUpdate update, CancellationToken token) =>
        (await streams.CommitAsync(new JournalCommit(new()) { RuleUpdate = update }, token).ConfigureAwait(false))
            .Outcome == CommitOutcome.Done;

    /// <summary>Drops a rule, and with <paramref name="forgets"/> its record too; false if there is none.</summary>
    public static async Task<bool> DropRuleAsync(
        this IOwnStreams streams, string name, bool forgets, CancellationToken token)
    {
        while (await streams.FindRuleAsync(name, token).ConfigureAwait(false) is { } rule)
        {
            JournalRuleStatus? next = forgets ? null : rule with { State = JournalRuleState.Dropped };
            if (await streams.TryUpdateAsync(new RuleUpdate(rule, next), token).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }
}
