using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Dataless;

/// <summary>The reads of a node without data that span several responses, and how each resumes elsewhere.</summary>
internal static class RemoteReads
{
    /// <summary>Reads a range. After a failure it starts again.</summary>
    public static async Task<RangeResult> RangeAsync(
        this RemoteCaller caller, RangeRequest request, CancellationToken cancellationToken)
    {
        byte[] encoded = RemoteMethod.Encode(request with { Share = null });
        List<KeyValue> keyValues = [];
        RangeResult? last = null;
        IAsyncEnumerable<RangeResult> chunks =
            caller.StreamAsync(RemoteMethods.Range, Restart, null, cancellationToken);
        await foreach (RangeResult chunk in chunks.ConfigureAwait(false))
        {
            keyValues.AddRange((last = chunk).KeyValues);
        }

        return last! with { KeyValues = keyValues };

        byte[] Restart()
        {
            keyValues.Clear();
            return encoded;
        }
    }

    /// <summary>Scans a range. After a failure it continues after the last page, at the same revision.</summary>
    public static async IAsyncEnumerable<ScanPage> ScanAsync(
        this RemoteCaller caller, ScanRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        request.ThrowIfOutOfRange();
        ulong clusterId = 0;
        IAsyncEnumerable<ScanPage> pages =
            caller.StreamAsync(RemoteMethods.Scan, () => RemoteMethod.Encode(request), null, cancellationToken);
        await foreach (ScanPage page in pages.ConfigureAwait(false))
        {
            clusterId = ClusterChangedException.Check(clusterId, page.Header.ClusterId);
            yield return page;
            if (!page.More)
            {
                yield break;
            }

            // Linearizable, because the next member may not have applied the revision yet.
            request = request with
            {
                Key = RangeEnd.JustAfter(page.KeyValues[^1].Key.Span),
                Revision = page.Header.Revision,
                Consistency = ReadConsistency.Linearizable,
            };
        }
    }

    /// <summary>Runs a query of the event streams. After a failure it continues after the last page.</summary>
    public static async IAsyncEnumerable<StreamPage> ReadAsync(
        this RemoteCaller caller, StreamQuery query, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ulong clusterId = 0;
        IAsyncEnumerable<StreamPage> pages = caller.StreamAsync(
            RemoteMethods.ReadStreams, () => RemoteMethod.Encode(query), query.Follows ? new() : null,
            cancellationToken);
        await foreach (StreamPage page in pages.ConfigureAwait(false))
        {
            clusterId = ClusterChangedException.Check(clusterId, page.ClusterId);
            yield return page;
            if (page.IsLast)
            {
                yield break;
            }

            query = query.Continue(page);
        }
    }

    /// <summary>Reads a snapshot of one member's store, which no other member can continue.</summary>
    public static async IAsyncEnumerable<SnapshotPart> SnapshotAsync(
        this RemoteCaller caller, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        bool hasBegun = false;
        IAsyncEnumerable<SnapshotPart> parts =
            caller.StreamAsync(RemoteMethods.Snapshot, Begin, null, cancellationToken);
        await foreach (SnapshotPart part in parts.ConfigureAwait(false))
        {
            hasBegun = true;
            yield return part;
        }

        byte[] Begin() => hasBegun
            ? throw new RequestTimeoutException("The member became unavailable during the snapshot. Start again.")
            : RemoteMethod.Encode(default(RemoteMethods.Nothing));
    }

    /// <summary>Watches a range. After a failure it continues after the last event.</summary>
    public static async IAsyncEnumerable<WatchResponse> WatchAsync(
        this RemoteCaller caller, WatchRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var position = new WatchPosition(request);
        IAsyncEnumerable<WatchResponse> responses = caller.StreamAsync(
            RemoteMethods.Watch, () => RemoteMethod.Encode(position.Resume()), request.Progress ?? new WatchProgress(),
            cancellationToken);
        await foreach (WatchResponse response in responses.ConfigureAwait(false))
        {
            if (position.Advance(response) is { } fresh)
            {
                yield return fresh;
            }
        }
    }
}
