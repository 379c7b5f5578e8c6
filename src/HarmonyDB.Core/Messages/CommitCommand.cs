using HarmonyDB.Client;

namespace HarmonyDB.Messages;

internal sealed partial class CommitCommand
{
    /// <summary>Whether it can change its journal.</summary>
    public bool WritesJournal => Appends.Count > 0 || RuleChange is not null;

    /// <summary>Whether it has steps, which may write the same key.</summary>
    public bool IsShared => Steps.Count > 0;

    /// <summary>Whether it has a journal at all. Transactions of keys alone share a commit without one.</summary>
    public bool UsesJournal => !IsShared || WritesJournal || Guards.Count > 0 || Rules.Count > 0;

    /// <summary>Whether it drops a rule, or otherwise changes its record as no adoption does.</summary>
    public bool WeakensRule => RuleChange switch
    {
        null or { Expected: null } => false,
        { Next: null or { State: (int)JournalRuleState.Dropped } } => true,
        { Expected.State: (int)JournalRuleState.Active, Next.State: not (int)JournalRuleState.Active } => true,
        { Expected.State: (int)JournalRuleState.Imported, Next.State: (int)JournalRuleState.Adopting } => true,
        { Expected: var before, Next: var next } => next.Prefix != before.Prefix || next.Version < before.Version,
    };
}
