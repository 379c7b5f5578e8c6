namespace HarmonyDB.Cli.Import;

/// <summary>How often a write of an import is sent, with the pauses of <see cref="Client.Backoff"/> between.</summary>
/// <param name="MaxAttempts">Attempts in all, the first included.</param>
internal sealed record RetryPolicy(int MaxAttempts)
{
    /// <summary>About half a minute: many elections, and short enough to notice that the cluster is gone.</summary>
    public static RetryPolicy Default { get; } = new(80);
}
