namespace HarmonyDB.Raft;

/// <summary>Numbers by which answers are told apart. None is used twice by one member.</summary>
internal sealed class RequestNumbers(IRandomSource random)
{
    private ulong _logRead;

    // A question asked before a restart in the same term must not be mistaken for one asked after it (R18).
    private ulong _forwardedRound = random.NextUInt64() >> 1;

    /// <summary>For entries to be read back.</summary>
    public ulong NextLogRead() => ++_logRead;

    /// <summary>For reads that are sent on to the leader.</summary>
    public ulong NextForwardedRound() => ++_forwardedRound;
}
