using System.Text;

namespace HarmonyDB.Client;

/// <summary>Why a rule rejects a command. The numbers are in the results that sessions store.</summary>
internal enum RuleProblem
{
    NotRun = 1,
    NotActive,
    OtherPrefix,
    TooOld,
    Repair,
    HasStreams,
    TooManyRules,
    Imported,
}

/// <summary>The limits of a journal's rules, which are part of the format, and their errors.</summary>
internal static class RuleLayout
{
    public const int MaxRules = 16;
    public const int MaxNameLength = 64;
    public const int MaxPrefixBytes = 256;

    /// <summary>Whether writes that do not run a rule are rejected.</summary>
    public static bool IsEnforced(JournalRuleState state) =>
        state is JournalRuleState.Active or JournalRuleState.Finishing or JournalRuleState.Imported;

    /// <summary>What is wrong with a rule; null if nothing is.</summary>
    public static string? Problem(string name, string prefix, int version)
    {
        if (name is not [not '-', ..] || name.Length > MaxNameLength
            || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_'))
        {
            return $"A rule's name has 1 to {MaxNameLength} letters, digits, '.', '_' and '-', and no '-' first.";
        }

        if (Encoding.UTF8.GetByteCount(prefix) > MaxPrefixBytes)
        {
            return $"A rule's prefix has at most {MaxPrefixBytes} bytes of UTF-8.";
        }

        return version < 1 ? "A rule's version is 1 or more." : null;
    }

    /// <summary>The exception for a problem.</summary>
    public static JournalRuleException Error(RuleProblem problem, string rule, string journal)
    {
        string option = journal.Length == 0 ? "" : $" --journal {EventRepairAdvice.Word(journal, "JOURNAL")}";
        string drop = $"harmony journal drop-rule {rule}{option}";
        string adopt = $"register it with pending: true on all nodes, and call HarmonyEvents.AdoptAsync(\"{rule}\")";
        string text = problem switch
        {
            RuleProblem.NotRun => "covers this stream, and the writer has not run it. Add the rule to the application "
                + $"with WithHarmonyRule. For an import or a raw append, deploy the rule with pending: true, run "
                + $"{drop}, and adopt the rule again afterwards.",
            RuleProblem.NotActive => $"is not active in the journal. To enforce it, {adopt}. To retire it, remove it "
                + "from the application.",
            RuleProblem.OtherPrefix => "has another prefix in the journal. A new prefix needs a rule with a new name.",
            RuleProblem.TooOld => "has a higher minimum version in the journal. Deploy that version.",
            RuleProblem.Repair => "has seen this event. Repair with --keeps-meaning (KeepsMeaning), or with "
                + "--ignore-rules (IgnoresRules) and then correct the rule's collections.",
            RuleProblem.HasStreams => $"is new, and streams with its prefix exist. To enforce it, {adopt}.",
            RuleProblem.TooManyRules => $"would be one more than the {MaxRules} that a journal records. Remove one "
                + $"with harmony journal drop-rule NAME --forget{option}.",
            RuleProblem.Imported => "came with an import, and its collections did not. In an application that has the "
                + $"rule, call HarmonyEvents.AdoptAsync(\"{rule}\"), with replay: false if you have copied them. To do "
                + $"without the rule, run {drop}.",
            _ => "rejects the write.",
        };
        return new JournalRuleException(rule, $"The rule \"{rule}\" {text} This write had no effect.");
    }
}
