using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>
/// Settings that should be equal on all members. With lease reads, a member that campaigns before the leader's lease
/// ends causes stale reads (Raft dissertation, section 6.4.1).
/// </summary>
/// <param name="TimeoutMinimum"><c>harmony.raft.election-timeout-min</c>, to the millisecond.</param>
/// <param name="TimeoutMaximum"><c>harmony.raft.election-timeout-max</c>, to the millisecond.</param>
/// <param name="CheckQuorum"><c>harmony.raft.check-quorum</c>.</param>
/// <param name="LeaseReads">
/// Whether the member follows the rules of leases: <c>harmony.raft.lease-reads</c> is not off, and check-quorum is on.
/// </param>
internal sealed record ElectionSettings(
    TimeSpan TimeoutMinimum, TimeSpan TimeoutMaximum, bool CheckQuorum, bool LeaseReads)
{
    /// <summary>Extracts them from the core's options.</summary>
    public static ElectionSettings From(RaftOptions options) =>
        new(options.ElectionTimeoutMinimum, options.ElectionTimeoutMaximum, options.CheckQuorum, options.LeaseReads);

    /// <summary>A description of the differences; null if there are none.</summary>
    public string? Differences(ElectionSettings other)
    {
        string[] differences =
        [
            .. Difference(
                "election-timeout-min", TimeoutMinimum.TotalMilliseconds, other.TimeoutMinimum.TotalMilliseconds,
                " ms"),
            .. Difference(
                "election-timeout-max", TimeoutMaximum.TotalMilliseconds, other.TimeoutMaximum.TotalMilliseconds,
                " ms"),
            .. Difference("check-quorum", OnOff(CheckQuorum), OnOff(other.CheckQuorum), ""),
            .. Difference("lease-reads", LeaseReads ? "not off" : "off", other.LeaseReads ? "not off" : "off", ""),
        ];
        return differences.Length == 0 ? null : string.Join(", ", differences);
    }

    private static string OnOff(bool value) => value ? "on" : "off";

    private static IEnumerable<string> Difference<TValue>(string name, TValue own, TValue other, string unit)
    {
        if (!Equals(own, other))
        {
            yield return FormattableString.Invariant(
                $"harmony.raft.{name} is {own}{unit} here and {other}{unit} there");
        }
    }
}
