using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Requests from the disk the pages that applying some commands will need, a tree at a time. It changes no state.
/// </summary>
/// <remarks>For one thread at a time, which is not the applying one.</remarks>
internal sealed class EntryPrefetch
{
    // How many streams it keeps ahead of a merge of the deferred index.
    private const int MergeLookahead = 2048;

    // For each merging span, how many of its streams have been requested.
    private readonly ConditionalWeakTable<DeferredSpan, int[]> _requested = [];

    /// <summary>Requests the leaves of the keys and streams that commands name, and of the merges they drive.</summary>
    public void Request(ReadTransaction snapshot, DeferredIndex deferred, IReadOnlyList<Command> commands)
    {
        new TreeView(snapshot, KeyspaceLayout.LatestTree).Prefetch([.. commands.SelectMany(KeysOf)]);
        IEnumerable<StreamCommand> writes = commands.SelectMany(command => OperationTable.PartsOf(command).Streams);
        foreach (IGrouping<ByteString, ByteString> streams in writes.GroupBy(w => w.Journal, w => w.Stream))
        {
            RequestStreams(snapshot, new StreamKey(streams.Key.Span), streams);
            RequestMerge(snapshot, deferred, streams.Key);
        }
    }

    private static IEnumerable<ReadOnlyMemory<byte>> KeysOf(Command command) => OperationTable.PartsOf(command) switch
    {
        { Put: { } put } => [put.Key.Memory],
        { DeleteRange: { } delete } => [delete.Key.Memory],
        { Txn: { } txn } => txn.Compares.Select(compare => compare.Key.Memory),
        _ => [],
    };

    private static void RequestStreams(ReadTransaction snapshot, in StreamKey journal, IEnumerable<ByteString> streams)
    {
        TreeView names = Tree(snapshot, StreamTree.Names);
        (List<ReadOnlyMemory<byte>> nameKeys, List<ReadOnlyMemory<byte>> recordKeys) = ([], []);
        foreach (ByteString name in streams)
        {
            nameKeys.Add((byte[])[.. journal.Span, .. name.Span]);
        }

        names.Prefetch(nameKeys);
        foreach (ReadOnlyMemory<byte> key in nameKeys)
        {
            if (names.TryGet(key.Span, out ReadOnlySpan<byte> number))
            {
                recordKeys.Add(journal.With((long)Varint.Read(ref number)).Span.ToArray());
            }
        }

        Tree(snapshot, StreamTree.Streams).Prefetch(recordKeys);
    }

    private static TreeView Tree(ReadTransaction snapshot, StreamTree tree) => new(snapshot, StreamLayout.NameOf(tree));

    private void RequestMerge(ReadTransaction snapshot, DeferredIndex deferred, ByteString name)
    {
        var journal = new StreamKey(name.Span);
        if (!Tree(snapshot, StreamTree.Journals).TryGet(journal.Span, out ReadOnlySpan<byte> stored)
            || JournalRecord.Read(stored) is not { Deferral: { IsMerging: true } deferral } counters)
        {
            return;
        }

        DeferredSpan span = DeferredIndex.View(deferred, snapshot, name, counters).Merging!;
        ReadOnlySpan<long> streams = span.Streams;
        int[] requested = _requested.GetValue(span, _ => [0]);
        int merged = Math.Max(0, streams.BinarySearch(deferral.MergedStream));
        int end = Math.Min(streams.Length, merged + MergeLookahead);
        (List<ReadOnlyMemory<byte>> recordKeys, List<ReadOnlyMemory<byte>> indexKeys) = ([], []);
        for (int i = Math.Max(merged, requested[0]); i < end; i++)
        {
            StreamKey stream = journal.With(streams[i]);
            recordKeys.Add(stream.Span.ToArray());
            indexKeys.Add(stream.With(span.Of(streams[i], long.MaxValue)[0].Sequence).Span.ToArray());
        }

        requested[0] = end;
        Tree(snapshot, StreamTree.Streams).Prefetch(recordKeys);
        Tree(snapshot, StreamTree.Index).Prefetch(indexKeys);
    }
}
