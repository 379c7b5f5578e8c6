namespace HarmonyDB.Client;

/// <summary>What a journal has recorded about one of its rules.</summary>
/// <param name="Name">The rule's name.</param>
/// <param name="StreamPrefix">It applies to the streams whose names begin with this.</param>
/// <param name="MinVersion">The lowest version of the rule that may write.</param>
/// <param name="State">Whether writers must run it.</param>
/// <param name="Position">
/// Unless it is active, the rule has seen the journal's events through this position. An adoption continues after it.
/// </param>
public sealed record JournalRuleStatus(
    string Name, string StreamPrefix, int MinVersion, JournalRuleState State, long Position);

/// <summary>Whether the writers of a journal must run a rule.</summary>
public enum JournalRuleState
{
    /// <summary>Every write under its prefix must run it.</summary>
    Active,

    /// <summary>Its adoption has begun, and may have been interrupted. Writes do not run it yet.</summary>
    Adopting,

    /// <summary>Its adoption replays the last events. A writer under its prefix first helps to finish that.</summary>
    Finishing,

    /// <summary>It was dropped. Writes do not run it.</summary>
    Dropped,

    /// <summary>
    /// An import has brought it without its collections. Writes under its prefix are refused until it is adopted.
    /// </summary>
    Imported,
}

/// <summary>
/// A write or a repair would bypass a rule of the journal, or its writer has a rule that the journal lacks. Nothing was
/// written. The message has the remedy.
/// </summary>
public sealed class JournalRuleException : HarmonyException
{
    internal JournalRuleException(string ruleName, string message, Exception? cause = null)
        : base(message, cause)
    {
        RuleName = ruleName;
    }

    /// <summary>The rule's name.</summary>
    public string RuleName { get; }
}
