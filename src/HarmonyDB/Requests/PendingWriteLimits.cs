using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>The limits on a node's pending writes.</summary>
/// <param name="RequestsMaximum">Most batches of other nodes in flight.</param>
/// <param name="BytesMaximum">Most bytes of those batches.</param>
/// <param name="BatchCommandsMaximum">Most commands in one batch.</param>
/// <param name="BatchBytesMaximum">Most bytes in one batch, unless a single command is larger.</param>
/// <param name="AnswerBytesMaximum">Most bytes of results in one response to another node.</param>
/// <param name="RepeatAfter">
/// How long another node may be silent before session requests are resent. It doubles with each retry.
/// </param>
/// <param name="MaxWindowSize">The largest size of the <see cref="Window"/>.</param>
internal sealed record PendingWriteLimits(
    int RequestsMaximum,
    long BytesMaximum,
    int BatchCommandsMaximum,
    int BatchBytesMaximum,
    int AnswerBytesMaximum,
    TimeSpan RepeatAfter,
    long MaxWindowSize = Budgets.MinNodeWindow);
