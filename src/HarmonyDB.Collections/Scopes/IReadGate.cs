namespace HarmonyDB.Collections;

/// <summary>Holds the reads of a scope back until its collections may be read. Once open, it stays open.</summary>
internal interface IReadGate
{
    bool IsOpen { get; }

    /// <summary>Completes when the caller may read, or throws why it may not yet.</summary>
    ValueTask PassAsync(CancellationToken cancellationToken);
}
