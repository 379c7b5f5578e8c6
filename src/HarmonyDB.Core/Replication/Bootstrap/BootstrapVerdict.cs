namespace HarmonyDB.Replication;

/// <summary>What a response to a probe means for this node.</summary>
/// <param name="Adopts">Whether the response carries a configuration that names this data directory.</param>
/// <param name="Warning">A warning for the operator, if it is new.</param>
/// <param name="Stop">Why this node must stop, if a quorum rejects it.</param>
internal sealed record BootstrapVerdict(bool Adopts, string? Warning, string? Stop)
{
    /// <summary>The response has no effect.</summary>
    public static BootstrapVerdict Ignored { get; } = new(false, null, null);
}
