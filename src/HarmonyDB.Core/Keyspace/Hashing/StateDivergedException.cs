namespace HarmonyDB.Keyspace;

/// <summary>
/// This node's state differs from the majority's, or from its own recorded hash. It must stop serving, and its store is
/// quarantined at the next start.
/// </summary>
internal sealed class StateDivergedException : Exception
{
    /// <summary>Creates the exception.</summary>
    public StateDivergedException(string message)
        : base(message)
    {
    }

    /// <summary>Whether a failure is this exception, or was caused by it.</summary>
    public static bool IsCauseOf(Exception? failure)
    {
        while (failure is not null and not StateDivergedException)
        {
            failure = failure.InnerException;
        }

        return failure is not null;
    }
}
