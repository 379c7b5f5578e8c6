namespace HarmonyDB.Cli.Client;

/// <summary>A request to the cluster failed.</summary>
internal sealed class RequestFailedException : Exception
{
    /// <summary>Creates the exception.</summary>
    public RequestFailedException(RequestFailure failure, string message, Exception? innerException = null)
        : base(message, innerException)
    {
        Failure = failure;
    }

    /// <summary>In which way.</summary>
    public RequestFailure Failure { get; }

    /// <summary>Whether sending the same request again may succeed. For a write whose outcome is unknown only if doing it twice is harmless.</summary>
    public bool IsTransient => Failure is RequestFailure.Unavailable or RequestFailure.OutcomeUnknown or RequestFailure.Busy;

    /// <summary>The exit code for it.</summary>
    public int ExitCode => Failure switch
    {
        RequestFailure.Unavailable => Errors.ExitCode.Unavailable,
        RequestFailure.OutcomeUnknown => Errors.ExitCode.OutcomeUnknown,
        RequestFailure.NotFound => Errors.ExitCode.NotFound,
        _ => Errors.ExitCode.Failed,
    };

    /// <summary>What the user can do; the command knows it when the outcome is unknown.</summary>
    public string Remedy => Failure switch
    {
        RequestFailure.Unavailable => "harmony status shows which nodes answer; --endpoints or HARMONY_ENDPOINTS names others",
        RequestFailure.Busy => "again in a moment, with fewer requests at a time; large reads with a limit",
        RequestFailure.NoSpace => "free space on the leader's disk; harmony status shows which node has NOSPACE",
        RequestFailure.TooLarge => "smaller keys and values, fewer at a time; large reads with a limit",
        _ => "",
    };
}
