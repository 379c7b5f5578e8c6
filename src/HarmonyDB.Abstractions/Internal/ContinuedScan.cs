using System.Runtime.CompilerServices;

namespace HarmonyDB.Client;

/// <summary>
/// Implements <see cref="ScanRequest.ContinueAfterCompaction"/> in the caller's process, so it works with any server.
/// </summary>
internal static class ContinuedScan
{
    private const string Remedy = "The scan outlasted the retention of history. To continue at the current revision, "
        + "scan with ScanRequest.ContinueAfterCompaction.";

    /// <summary>Runs a scan as one or more scans of a single revision.</summary>
    public static async IAsyncEnumerable<ScanPage> RunAsync(
        ScanRequest request,
        Func<ScanRequest, CancellationToken, IAsyncEnumerable<ScanPage>> scan,
        [EnumeratorCancellation] CancellationToken token)
    {
        ulong clusterId = 0;
        ScanRequest rest = request with { ContinueAfterCompaction = false };
        while (true)
        {
            IAsyncEnumerator<ScanPage> pages = scan(rest, token).GetAsyncEnumerator(token);
            await using var _ = pages.ConfigureAwait(false);
            ScanPage? last = null;
            while (true)
            {
                try
                {
                    if (!await pages.MoveNextAsync().ConfigureAwait(false))
                    {
                        yield break;
                    }
                }
                catch (CompactedRevisionException e) when (last is { More: true })
                {
                    rest = request.ContinueAfterCompaction
                        ? rest with { Key = RangeEnd.JustAfter(last.KeyValues[^1].Key.Span), Revision = 0 }
                        : throw e.WithRemedy(Remedy);
                    break;
                }

                last = pages.Current;
                clusterId = ClusterChangedException.Check(clusterId, last.Header.ClusterId);
                yield return last;
            }
        }
    }
}
