namespace HarmonyDB.Keyspace;

/// <summary>This node's state is not what the others agree on, or not what its own record says. It must serve nothing more: its store is set aside at the next start.</summary>
internal sealed class StateDivergedException : Exception
{
    /// <summary>Creates the exception.</summary>
    public StateDivergedException(string message)
        : base(message)
    {
    }

    /// <summary>Whether a failure is one of these, or comes of one.</summary>
    public static bool IsCauseOf(Exception? failure)
    {
        while (failure is not null and not StateDivergedException)
        {
            failure = failure.InnerException;
        }

        return failure is not null;
    }
}
