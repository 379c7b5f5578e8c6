using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// Reports the outcomes of writes: exceptions that state whether a write may have been applied, and results that fit
/// into a message.
/// </summary>
internal static class WriteOutcomes
{
    // What protobuf adds to a result inside a response, with room to spare.
    private const int ResultOverheadBytes = 8;

    /// <summary>A leader received the write, and its outcome is unknown.</summary>
    public static OutcomeUnknownException Unknown() => new(
        "The leader failed or did not respond after it received the write: it may or may not have happened. Read to "
            + "find out.");

    /// <summary>
    /// The write got no response before its deadline, so its outcome is unknown. The message includes the cause, if the
    /// node knows one.
    /// </summary>
    public static OutcomeUnknownException Unanswered(string? cause) => cause is null
        ? Unknown()
        : new($"The write got no response in time: it may or may not have happened. Read to find out. {cause}");

    /// <summary>The write was retried, and the result of an earlier attempt is no longer stored.</summary>
    public static OutcomeUnknownException Expired() => new(
        "The leader failed or did not respond after it received the write, and the write's session has expired: it "
            + "may or may not have happened. Read to find out.");

    /// <summary>The write waited for a leader in vain.</summary>
    public static RequestTimeoutException NoLeader(string? cause = null) =>
        new($"No leader accepted the write before its deadline. Nothing was written. {cause}".TrimEnd());

    /// <summary>The write waited behind others for too long.</summary>
    public static RequestTimeoutException NotStarted() => new(
        "The write could not start in time, because earlier writes of this node are not complete. Nothing was "
        + "written. Write less at once, or use a longer timeout.")
    {
        IsOverload = true,
    };

    /// <summary>The node has no usable store yet.</summary>
    public static RequestTimeoutException NotServing() => new(
        "This node is rebuilding its store from its log or a peer's snapshot and cannot serve requests yet. "
        + "Retry later or use another node.");

    /// <summary>The write fails because a store is damaged.</summary>
    public static HarmonyException Damaged(string damage, bool wasSent) => wasSent
        ? new OutcomeUnknownException($"{damage} The write may take effect after the repair.") { NamesDamage = true }
        : new RequestTimeoutException($"{damage} Nothing was written.") { NamesDamage = true };

    /// <summary>The write was applied. The values that it replaced or read may be omitted.</summary>
    public static CommandResponse Applied(CommandResult result) =>
        result.PreviousLeftOut ? new CommandResponse(null, LeftOut(result)) : new CommandResponse(result, null);

    /// <summary>A batch was not applied.</summary>
    public static HarmonyException Failure(BatchOutcome batch, Command command, string? damage = null) => batch switch
    {
        BatchOutcome.DiskFull when !CommandSpace.AddsData(command) => new DiskSpaceException(
            "The leader or its majority has a full disk, without space for the history of this delete. Nothing was "
            + "written. Compact first, or delete fewer keys at a time and compact in between."),
        BatchOutcome.Overloaded => new TooManyRequestsException(
            "The leader has too many uncommitted or unapplied entries. Nothing was written; try again in a moment."),
        BatchOutcome.DiskFull => new DiskSpaceException(
            "The leader or its majority has a full disk. Nothing was written. Compact and defragment, or add space, "
            + "then retry."),
        BatchOutcome.Invalid when command.Compact is { SweepOnly: false } => Damaged(
            "The leader's store is damaged, so a compaction could stop all writes. "
                + (damage ?? "harmony status has the next step (docs/operate/recovery.md)."),
            wasSent: false),
        BatchOutcome.Invalid => new InvalidRequestException(InvalidRequestReason.Malformed,
            "The leader rejected the request: its harmony.limits are lower than this node's, or its version is older. "
                + "Its log has the reason. Nothing was written."),
        _ => Unknown(),
    };

    /// <summary>
    /// Omits the values of results that would make the response larger than a frame. Akka.Remote would drop that
    /// response, and with it the results of the whole batch (A1).
    /// </summary>
    /// <param name="results">The results of a batch.</param>
    /// <param name="bytesMaximum">Most bytes of them.</param>
    public static CommandResult[] FitIntoFrame(IReadOnlyList<CommandResult> results, int bytesMaximum)
    {
        var fitting = new CommandResult[results.Count];
        long bytes = 0;

        // Smallest first, so that a large result does not crowd out the others.
        foreach ((int i, int size) in results.Select((r, i) => (i, r.CalculateSize() + ResultOverheadBytes))
            .OrderBy(r => r.Item2))
        {
            bool fits = (results[i].Previous.Count == 0 && results[i].Txn is null) || bytes + size <= bytesMaximum;
            fitting[i] = fits ? results[i] : ResultBudget.LeaveOut(results[i]);
            bytes += fits ? size : fitting[i].CalculateSize() + ResultOverheadBytes;
        }

        return fitting;
    }

    private static OutcomeUnknownException LeftOut(CommandResult result) => new(
        $"The write was applied at revision {result.Revision}, but the values that it replaced or read are too large "
            + "to hold, to forward from the leader, or to cache for a retry. Send the request to the leader, or ask "
            + "for less.");
}
