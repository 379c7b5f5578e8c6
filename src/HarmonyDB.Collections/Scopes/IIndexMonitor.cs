namespace HarmonyDB.Collections;

/// <summary>Knows whether a stored index fits this program's selector, and rebuilds one that does not.</summary>
internal interface IIndexMonitor
{
    /// <summary>Whether the index is known to fit, as of a revision of its descriptor.</summary>
    bool IsCurrentAt(long revision);

    /// <summary>The same, but the first call checks the index. If it is outdated, the rebuild runs meanwhile.</summary>
    /// <param name="stored">The index in the descriptor that the caller has read.</param>
    /// <param name="revision">That descriptor's revision.</param>
    /// <param name="token">Cancels the wait.</param>
    ValueTask<bool> IsCurrentAsync(IndexDescriptor stored, long revision, CancellationToken token);

    /// <summary>Reports the encoded key of an entry that the index lacks.</summary>
    void NoteUnindexed(ReadOnlyMemory<byte> key);
}
