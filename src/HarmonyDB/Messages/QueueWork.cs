namespace HarmonyDB.Messages;

/// <summary>
/// Recognizes the transactions without which a full store could not be emptied. It goes by the keys in docs/format.md,
/// so it holds for clients of every release.
/// </summary>
internal static class QueueWork
{
    private static ReadOnlySpan<byte> Root => "/harmony/collections/"u8;

    private static ReadOnlySpan<byte> Jobs => "/harmony/collections/harmony.jobs"u8;

    /// <summary>
    /// Whether a command puts keys for a job, or while it removes a queue's item: a claim, a renewal, a retry, or a
    /// handler's writes with their acknowledgement.
    /// </summary>
    public static bool Includes(Command command) => CommandSpace.AddsData(command)
        && (IsForJobs(command) || CommandSpace.Deletes(command).Any(delete => IsItem(delete.Key.Span)));

    /// <summary>Whether a command is a transaction that puts nothing but the state of jobs.</summary>
    public static bool IsForJobs(Command command) => command.Txn is { } txn
        && CommandSpace.Operations(txn).All(operation => operation.Put?.Key.Span.StartsWith(Jobs) ?? true);

    private static bool IsItem(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<byte> rest = key.StartsWith(Root) ? key[Root.Length..] : [];
        int nameBytes = rest.IndexOf((byte)'/');
        return nameBytes > 0 && rest[nameBytes..].StartsWith("/q/"u8);
    }
}
