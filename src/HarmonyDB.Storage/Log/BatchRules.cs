namespace HarmonyDB.Storage.Log;

/// <summary>
/// What a log never appends: a revoked vote, a replacement of a committed entry, or entries that are not contiguous.
/// </summary>
internal static class BatchRules
{
    /// <summary>Rejects a hard state that would revoke the vote of a term (R24).</summary>
    /// <param name="recorded">The hard state in force.</param>
    /// <param name="next">The next hard state, if any.</param>
    /// <exception cref="InvalidOperationException">It would.</exception>
    public static void ThrowIfInvalid(LogHardState recorded, LogHardState? next)
    {
        if (next is { } state
            && (state.Term < recorded.Term
                || (state.Term == recorded.Term && recorded.Vote != 0 && state.Vote != recorded.Vote)))
        {
            throw new InvalidOperationException($"A vote cannot be revoked: {recorded} is recorded, and {state} was "
                + "requested.");
        }
    }

    /// <summary>Rejects entries that cannot follow those of the log.</summary>
    /// <param name="index">The log's current entries.</param>
    /// <param name="hardState">The hard state in force.</param>
    /// <param name="options">The limits.</param>
    /// <param name="entries">The entries to append.</param>
    /// <exception cref="ArgumentException">
    /// Gaps, decreasing terms, a payload over the limit, or entries that do not connect to the log.
    /// </exception>
    /// <exception cref="InvalidOperationException">A committed entry would be replaced.</exception>
    public static void ThrowIfInvalid(
        EntryIndex index, LogHardState hardState, LogOptions options, IReadOnlyList<LogEntry> entries)
    {
        if (entries.Count == 0)
        {
            return;
        }

        var first = entries[0].Index;
        if (first <= index.BaseIndex || first > index.LastIndex + 1)
        {
            throw new ArgumentException(
                $"Entry {first} does not connect to the log, which has entries {index.BaseIndex + 1} to "
                    + $"{index.LastIndex}.",
                nameof(entries));
        }

        if (first <= Math.Min(hardState.Commit, index.LastIndex))
        {
            throw new InvalidOperationException(
                $"Entry {first} is committed (commit index {hardState.Commit}) and cannot be replaced.");
        }

        var term = index.TermAt(first - 1);
        for (var i = 0; i < entries.Count; i++)
        {
            var entry = entries[i];
            if (entry.Index != first + (ulong)i || entry.Term < term)
            {
                throw new ArgumentException(
                    $"Entry {entry.Index} of term {entry.Term} cannot follow entry "
                        + $"{first + (ulong)i - 1} of term {term}.",
                    nameof(entries));
            }

            if (entry.Payload.Length > options.MaximumEntryBytes)
            {
                throw new ArgumentException(
                    $"Entry {entry.Index} has {entry.Payload.Length} bytes; "
                        + $"at most {options.MaximumEntryBytes} are allowed.",
                    nameof(entries));
            }

            term = entry.Term;
        }
    }
}
