using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Dataless;

namespace HarmonyDB.Node;

/// <summary>A snapshot for the application. It has all that the application has read, also on other members.</summary>
internal static class DivertedSnapshot
{
    /// <inheritdoc cref="IHarmonyDb.SnapshotAsync"/>
    public static async IAsyncEnumerable<SnapshotPart> ReadAsync(
        LocalNode node, NodeMaintenance own, TimeSpan timeout, [EnumeratorCancellation] CancellationToken token)
    {
        bool mustConfirm = node.Diversion.HasSeenMore || node.Diversion.OverridesStore;
        DivertedRead? diverted = mustConfirm
            ? await node.ConfirmOrDivertAsync(ReadConsistency.Linearizable, timeout, mayDivert: true, token)
                .ConfigureAwait(false)
            : null;
        if (diverted is not null)
        {
            SnapshotPart? last = null;
            await foreach (SnapshotPart part in diverted.StreamAsync(ElsewhereAsync, token).ConfigureAwait(false))
            {
                yield return last = part;
                if (part.RemainingBytes == 0)
                {
                    yield break;
                }
            }

            if (last is not null)
            {
                throw new RequestTimeoutException("The snapshot of another member was interrupted. Start again.");
            }
        }

        await foreach (SnapshotPart part in own.SnapshotAsync(token).ConfigureAwait(false))
        {
            yield return part;
        }
    }

    // The other member may be a follower, whose snapshot is current only after a linearizable read there.
    private static async IAsyncEnumerable<SnapshotPart> ElsewhereAsync(
        RemoteCaller caller, [EnumeratorCancellation] CancellationToken token)
    {
        RangeResult read = await caller.RangeAsync(new(new byte[1]) { CountOnly = true }, token).ConfigureAwait(false);
        await foreach (SnapshotPart part in caller.SnapshotAsync(token).ConfigureAwait(false))
        {
            yield return part.Header.MemberId == read.Header.MemberId
                ? part
                : throw new RequestTimeoutException("The member became unavailable before the snapshot.");
        }
    }
}
