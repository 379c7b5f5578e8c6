namespace HarmonyDB.Raft;

/// <summary>The numbers that match responses to requests. A member never reuses one.</summary>
internal sealed class RequestNumbers(IRandomSource random)
{
    private ulong _logRead;

    // A request from before a restart in the same term must not be mistaken for a later one (R18).
    private ulong _forwardedRound = random.NextUInt64() >> 1;

    /// <summary>For entries to be read back.</summary>
    public ulong NextLogRead() => ++_logRead;

    /// <summary>For reads that are forwarded to the leader.</summary>
    public ulong NextForwardedRound() => ++_forwardedRound;
}
