using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Import.Journal;

/// <summary>What an import does with the rules of its file.</summary>
internal enum ImportedRules
{
    /// <summary>They refuse all writes under their prefixes, until an application adopts them.</summary>
    Adopt,

    /// <summary>They are active, since their collections have been copied too.</summary>
    Keep,

    /// <summary>They are left out.</summary>
    Omit,
}

/// <summary>Records the rules of an export in its new journal. Each call is safe to repeat.</summary>
internal sealed class RuleImport(IOwnStreams streams, ImportedRules choice, CancellationToken cancellationToken)
{
    private readonly List<JournalRuleStatus> _rules = [];

    /// <summary>The names of the rules that wait for an adoption after <see cref="StoreAsync"/>.</summary>
    public SortedSet<string> Waiting { get; } = new(StringComparer.Ordinal);

    public void Add(ExportedRule rule)
    {
        if (choice != ImportedRules.Omit)
        {
            JournalRuleState state =
                choice == ImportedRules.Keep && rule.Active ? JournalRuleState.Active : JournalRuleState.Imported;
            _rules.Add(new JournalRuleStatus(rule.Name!, rule.StreamPrefix!, rule.MinVersion, state, 0));
        }
    }

    /// <summary>Finds a cluster that could not record them, before anything is written.</summary>
    public async Task<bool> CheckAsync()
    {
        if (_rules.Find(rule => rule.State == JournalRuleState.Imported) is not { } waiting)
        {
            return true;
        }

        try
        {
            // No record has this position, so nothing is written.
            var probe = new RuleUpdate(waiting with { Position = long.MaxValue }, waiting);
            return await streams.TryUpdateAsync(probe, cancellationToken);
        }
        catch (HarmonyException e) when (e is ClusterVersionException or InvalidRequestException)
        {
            throw new CommandException(
                ExitCode.Failed,
                "the file has rules, and a journal can wait for their adoption only from cluster version 10 on",
                "finish the upgrade; or --rules keep if their collections are copied too, or else --rules omit",
                e);
        }
    }

    /// <summary>Records them, after the events. A rule that the journal enforces already stays as it is.</summary>
    public async Task<bool> StoreAsync()
    {
        foreach (JournalRuleStatus rule in _rules)
        {
            JournalRuleStatus? stored;
            while (Replaces(rule, stored = await streams.FindRuleAsync(rule.Name, cancellationToken)))
            {
                await streams.TryUpdateAsync(new RuleUpdate(stored, rule), cancellationToken);
            }

            if (stored!.State == JournalRuleState.Imported)
            {
                Waiting.Add(rule.Name);
            }
        }

        return true;
    }

    private static bool Replaces(JournalRuleStatus rule, JournalRuleStatus? stored) => stored?.State switch
    {
        null => true,
        JournalRuleState.Active or JournalRuleState.Finishing => false,

        // Its adoption may have begun since an earlier run.
        JournalRuleState.Imported => rule.State == JournalRuleState.Active && stored.Position == 0,
        _ => true,
    };
}
