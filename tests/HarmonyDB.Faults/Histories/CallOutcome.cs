namespace HarmonyDB.Faults.Histories;

/// <summary>How a call ended.</summary>
internal enum CallOutcome
{
    /// <summary>Without a response: a write may have happened, or may yet.</summary>
    Unknown,

    /// <summary>It is certain that it did not happen.</summary>
    Refused,

    /// <summary>With a response.</summary>
    Answered,
}
