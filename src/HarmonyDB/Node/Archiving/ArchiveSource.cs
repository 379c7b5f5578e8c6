using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Archive;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>A member as its archive uses it: the applied state, the log, and marks. Thread-safe.</summary>
internal sealed class ArchiveSource(LocalNode node, ArchiveOptions options, ArchiveObjects objects, NodeLog log)
{
    // Appends wait for each read.
    private const int ReadBytes = 256 << 10;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(30);

    private volatile LastRead? _last;

    public LocalNode Node => node;

    public ArchiveOptions Options => options;

    public ArchiveObjects Objects => objects;

    public NodeLog Log => log;

    /// <summary>
    /// How long a member waits for the responsible member to do a job of the archive, before it does the job itself:
    /// 30 s by default.
    /// </summary>
    public TimeSpan Patience => 6 * options.UploadInterval;

    /// <summary>How often a member reads the catalog and the manifests: each minute by default.</summary>
    public TimeSpan SurveyInterval => 12 * options.UploadInterval;

    /// <summary>The store for a base or a restore. It retries each request, for five minutes by default.</summary>
    public ArchiveObjects RetryingObjects() => objects.Retrying(60 * options.UploadInterval, log.ArchiveDegraded);

    /// <summary>
    /// Reads the applied state from this member's store. If no entry was applied since the last call, the last result
    /// is reused, so that polling does not keep the store's pages marked as verified.
    /// </summary>
    public AppliedState Read()
    {
        NodeIncarnation incarnation = node.Incarnation;
        LastRead last = _last = node.Read(incarnation, read =>
            _last is { } known && (known.Incarnation, known.Index) == (incarnation, read.Mark)
                ? known
                : new(incarnation, read.Mark, KeyspaceReader.State(read).Hash.Value, ArchiveRecords.Read(read)));
        ArchiveRecord record = last.Record.Clone();
        bool isOwn = record.Progress?.ClusterId == node.View.Identity.ClusterId;
        return new AppliedState(last.Index, last.Hash, record, isOwn ? record.Progress : null);
    }

    /// <summary>Commits a mark, and waits until this member has applied it.</summary>
    public async Task MarkAsync(MarkCommand mark, CancellationToken token)
    {
        var request = new RequestOptions(node.Settings.Limits.RequestTimeout, UsesSession: false);
        await node.Gateway.WriteAsync(new Command { Mark = mark }, request, token).ConfigureAwait(false);
        if (!node.View.IsLeader)
        {
            await CatchUpAsync(token).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until this member has applied all that is committed.</summary>
    public async Task CatchUpAsync(CancellationToken token) =>
        await node.Gateway.ReadIndexAsync(node.Settings.Limits.RequestTimeout, token).ConfigureAwait(false);

    /// <summary>Reads applied entries, about as many bytes as given and at least one entry.</summary>
    /// <returns>Fewer or none if the log no longer has them.</returns>
    public async Task<List<Entry>> ReadLogAsync(ulong first, ulong last, long maxBytes, CancellationToken token)
    {
        NodeActors actors = await node.Incarnation.ActorsAsync(ReadTimeout, token).ConfigureAwait(false);
        List<Entry> entries = [];
        while (first <= last && (entries.Count == 0 || maxBytes > ReadBytes))
        {
            var request = new ReadKeptEntries(new LogRead(0, new(first), new(last + 1), ReadBytes, MemberId.None));
            LogRangeRead read =
                await actors.Parts.Log.Ask<LogRangeRead>(request, ReadTimeout, token).ConfigureAwait(false);
            if (read.Entries.Count == 0)
            {
                break;
            }

            entries.AddRange(read.Entries);
            first += (ulong)read.Entries.Count;
            maxBytes -= read.Entries.Sum(entry => entry.SizeBytes);
        }

        return entries;
    }

    private sealed record LastRead(NodeIncarnation Incarnation, ulong Index, ulong Hash, ArchiveRecord Record);
}

/// <summary>One state of a member's store.</summary>
/// <param name="Index">The applied index.</param>
/// <param name="Hash">The state hash.</param>
/// <param name="Record">The archive's record.</param>
/// <param name="Progress">
/// Its progress; null if there is none, or if it is that of the cluster before a restore.
/// </param>
internal sealed record AppliedState(ulong Index, ulong Hash, ArchiveRecord Record, ArchiveProgress? Progress)
{
    /// <summary>Whether the data has changed since the last restore point that was uploaded.</summary>
    public bool HasUnarchivedWrites => Hash != Progress?.Point?.Hash;

    /// <summary>Whether the log has a restore point that is not uploaded.</summary>
    public bool IsUploadDue => Record.Point?.Index > (Progress?.Point?.Index ?? 0);

    /// <summary>
    /// Whether an immediate upload was requested, and the restore point that covers the request is logged but not
    /// uploaded.
    /// </summary>
    public bool IsFlushDue =>
        Record.Point?.Index >= Record.FlushIndex && Record.FlushIndex > (Progress?.Point?.Index ?? 0);
}
